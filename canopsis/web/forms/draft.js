/** Converts between API values and the drafts that a form edits. */
import { Problem } from "../base/api.js";
import { applies, resolved } from "../base/document.js";
import { targetOf } from "../base/references.js";
import { t } from "../base/text.js";
import { localTime } from "../base/zones.js";
import * as pattern from "./pattern.js";
import { zoneOf } from "./schedule.js";
import * as source from "./source.js";
import * as value from "./value.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {{kind: string, given: any, stored?: {value: string, zone: string}, emptyIsSent?: boolean}} Draft
 *   `stored` is a time that nobody has changed; with `emptyIsSent`, a list without entries is sent and not left out */
/** @typedef {Record<string, Draft>} Drafts */

/** Choices that are shown side by side; of more there is a list to open. */
const FEW = 5;
const WHOLE = "source";
/** @type {Record<string, string>} */
const FORMATS = { "x-duration": "any", "x-rrule": "repeat", "x-days": "days" };

/** Returns whether a field takes one text or a list of them, as a team's rota does. */
const isOneOrMore = (/** @type {Schema} */ { anyOf }) => anyOf?.length === 2 && anyOf[0].type === "string" && anyOf[1].items?.type === "string";

/** @param {Schema} schema */
function kindOf(schema) {
  if (schema["x-fields"]) return "conditions";
  if (schema.format in FORMATS) return FORMATS[schema.format];
  if (schema.properties) return "part";
  if (isOneOrMore(schema) && targetOf(schema)) return "lines";
  if (schema.enum) return (schema.enum.length > FEW && !schema["x-all-shown"]) || schema["x-labels"] ? "choice" : "chips";
  if (schema.type === "boolean") return "flag";
  if (schema.type === "integer" || schema.type === "number") return "number";
  if (schema.type === "string") return schema.format === "date-time" ? "moment" : "text";
  if (schema.type === "array") {
    const items = resolved(schema.items ?? {});
    if (items.discriminator || schema["x-item"]) return "list";
    if (items.type === "string") return items.enum ? "ticks" : "lines";
  }
  return schema.type || schema.anyOf ? WHOLE : "any";
}

/** @param {Schema} schema @returns {[string, Schema][]} */
export const fieldsOf = (schema) => Object.entries(schema.properties ?? {}).map(([name, each]) => [name, resolved(/** @type {Schema} */ (each))]);

/**
 * Returns the fields that a form asks for as it is: some are only for a certain type, beside another field, or without one.
 * @param {Schema} schema @param {Drafts} drafts
 */
export const askedOf = (schema, drafts) =>
  fieldsOf(schema).filter(([, each]) => applies(each, (other) => drafts[other]?.given) && (each["x-if"]?.(drafts) ?? true) && !drafts[each["x-without"]]?.given && (!each["x-with"] || [each["x-with"]].flat().some((other) => drafts[other]?.given)));

/**
 * Returns the schema of an item of a type, without the type itself. The items of a list with `x-item` have no type.
 * @param {Schema} schema of the list @param {string} type
 */
export function variantOf(schema, type) {
  if (!schema.items.discriminator) return resolved(schema.items);
  const { mapping, propertyName } = schema.items.discriminator;
  const { [propertyName]: _, ...properties } = resolved({ $ref: mapping[type] }).properties;
  return { ...resolved({ $ref: mapping[type] }), properties };
}

/** @param {Schema} schema @param {Record<string, any>} [values] @returns {Drafts} */
export const draftsOf = (schema, values = {}) =>
  Object.fromEntries(fieldsOf(schema).map(([name, each]) => {
    const own = each["x-name"] ?? name;
    // The zone of a stored item matters by itself, unless it is only that of its times.
    if (each.format === "x-zone" && "rev" in values && !each["x-with"]) return [name, { kind: "choice", given: values[own] ?? (each.default || each["x-proposed"] || "UTC") }];
    if (each.format === "x-zone") return [name, { kind: "choice", given: values[own] ?? each["x-proposed"] ?? zoneOf(values) }];
    if (each["x-zoned"] && values[own]) return [name, zonedDraft(values[own], zoneOf(values))];
    return [name, draftOf(each, own in values && applies(each, (other) => values[other]) ? values[own] : each.default)];
  }));

/**
 * Returns a time as the clocks of a zone show it. They show some twice a year, so the draft remembers which it was.
 * @param {string} value @param {string} zone @returns {Draft}
 */
function zonedDraft(value, zone) {
  try {
    return { kind: "moment", given: localTime(value, zone), stored: { value, zone } };
  } catch {
    return { kind: "text", given: value };
  }
}

/** @param {Schema} schema @param {any} given @returns {Draft} */
export function draftOf(schema, given) {
  const found = isOneOrMore(schema) && Array.isArray(given) && given.length < 2 ? (given[0] ?? "") : given;
  const draft = { kind: kindOf(schema), given: written(schema, found), emptyIsSent: differsFromLeftOut(schema, found) };
  return found === undefined || found === null || isKept(schema, draft, found) ? draft : { kind: WHOLE, given: source.write(found) };
}

/**
 * Returns whether emptying a list differs from leaving it out, which would put the API's default in its place.
 * @param {Schema} schema @param {any} found the list that the form begins with
 */
const differsFromLeftOut = (schema, found) => Array.isArray(found) && !value.same(schema.default, []);

/**
 * Tells whether a draft still says all of a value: what its field cannot show is shown as a text.
 * @param {Schema} schema @param {Draft} draft @param {any} found
 */
function isKept(schema, draft, found) {
  if (draft.given === null) return false;
  try {
    const again = valueOf(schema, draft, "");
    return draft.kind === "moment" ? Date.parse(again) === Date.parse(found) : value.covers(again ?? schema.default, found);
  } catch {
    return false;
  }
}

/** @param {Schema} schema @param {any} found */
function written(schema, found) {
  const kind = kindOf(schema);
  if (kind === "flag") return found === true;
  if (kind === "part") return draftsOf(schema, found);
  if (kind === "ticks" || kind === "days") return found ?? [];
  if (kind === "conditions") return found ? pattern.rowsOf(found, schema["x-fields"]) : [{ field: "", comparison: "$eq", value: "" }];
  if (kind === "list") return (found ?? (schema["x-item"] && schema.minItems ? [{}] : [])).map((/** @type {any} */ each) => ({ type: each.type, fields: draftsOf(variantOf(schema, each.type), each) }));
  if (kind === "any" && found === null && schema.default === undefined) return "null";
  if (found === undefined || found === null) return "";
  if (kind === "lines") return [found].flat().join("\n");
  if (kind === "moment") return localTime(found);
  if (kind === "any") return found === "" && schema.default === "" ? "" : value.write(found);
  if (kind === WHOLE) return value.same(found, schema.default) ? "" : source.write(found);
  return found === "" && schema.default !== "" ? value.EMPTY : String(found);
}

/**
 * Returns what is sent; fields that nobody filled in are not. Throws Problem, which names the first that is wrong.
 * @param {Schema} schema @param {Drafts} drafts @param {string} [path] of what the fields are in
 */
export function valuesOf(schema, drafts, path = "") {
  const found = askedOf(schema, drafts).map(([name, each]) => {
    const field = `${path}${each["x-name"] ?? name}`;
    const draft = /** @type {Draft} */ (drafts[name]);
    const given = draft.stored && draft.stored.zone === drafts.timezone?.given ? draft.stored.value : valueOf(each, draft, field);
    const isBlank = draft.kind === "text" && !each.writeOnly && !draft.given.trim();
    const isEmpty = given === undefined || isBlank || (draft.emptyIsSent && value.same(given, []));
    if (isEmpty && schema.required?.includes(name)) throw new Problem(0, { field, missing: true, detail: t("This field is required.") });
    return [each["x-name"] ?? name, given];
  });
  return Object.fromEntries(found.filter(([, given]) => given !== undefined));
}

/** @param {Schema} schema @param {Draft} draft @param {string} field @returns {any} */
function valueOf(schema, draft, field) {
  const typed = typedValue(schema, draft, field);
  return typed === undefined && draft.emptyIsSent ? [] : typed;
}

/** @param {Schema} schema @param {Draft} draft @param {string} field @returns {any} */
function typedValue(schema, { kind, given }, field) {
  if (kind === "flag") return given;
  if (kind === "part") {
    const values = valuesOf(schema, given, `${field}.`);
    return schema["x-optional"] && !Object.keys(values).length ? undefined : values;
  }
  if (kind === "ticks") return given.length ? given : undefined;
  if (kind === "days") return given.some(Boolean) ? given.filter(Boolean) : undefined;
  if (kind === "conditions") return given.some((/** @type {pattern.Row} */ each) => each.field) ? pattern.patternOf(given, schema["x-fields"], field) : undefined;
  if (kind === "list") {
    const items = given.map((/** @type {any} */ each, /** @type {number} */ place) => ({ ...(each.type && { type: each.type }), ...valuesOf(variantOf(schema, each.type), each.fields, `${field}[${place}].`) }));
    return items.length ? items : undefined;
  }
  if (given === "" || (kind !== "text" && !given.trim())) return undefined;
  if (kind === "lines") {
    const lines = given.split("\n").filter((/** @type {string} */ each) => each.trim());
    return isOneOrMore(schema) && lines.length === 1 ? lines[0] : lines;
  }
  if (kind === "moment") return schema["x-zoned"] ? given : new Date(given).toISOString();
  if (kind === "any") return value.read(given);
  if (kind === WHOLE) return source.parse(given, field);
  if (kind === "number") return numberOf(given, field);
  // A copied name often has a space around it.
  const isName = field === "id" || Boolean(schema["x-ref"]);
  if (!schema.writeOnly && given !== given.trim() && (isName || (schema.pattern && !new RegExp(schema.pattern).test(given)))) return given.trim();
  return schema.enum || schema.default !== "" ? value.read(given, schema.enum ? schema : { type: "string" }) : given;
}

/** @param {string} given @param {string} field */
function numberOf(given, field) {
  const found = Number(given);
  if (Number.isNaN(found)) throw new Problem(0, { field, detail: t("{value} is not a number.", { value: given }) });
  return found;
}
