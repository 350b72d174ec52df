/** Extra schemas for rule forms: condition fields and notifier settings. */
import { get } from "../base/api.js";
import { component, operation, resolved } from "../base/document.js";
import { STATES, STATUSES } from "../ui/format.js";

/** @typedef {import("../base/document.js").Schema} Schema */

const NOTIFIERS = "/api/v1/notifiers";
/** Whose fields the conditions of rules name, by the path of the rules. Others match what nobody here knows. */
const SUBJECTS = { "/api/v1/event-filters": () => component("Event"), "/api/v1/notification-rules": () => operation("GET", "/api/v1/alarms")?.answer };
/** What people look for first. */
const USUAL = ["component", "resource", "state", "output", "event_type", "tags", "connector", "connector_name"];
/** When a rule applies is asked after what it does. */
const LAST = ["priority", "enabled", "start", "stop"];

/**
 * Returns the schema of a form for what a list has.
 * @param {string} path @param {Schema} schema of the body of the call
 */
export async function formOf(path, schema) {
  const known = schema.properties ?? {};
  if (!known.pattern) return schema;
  /** @type {Record<string, Record<string, Schema>>} fields that are asked for in the place of others */
  const instead = { pattern: { pattern: { ...known.pattern, "x-fields": fieldsOf(path) } }, ...(known.notifier && (await receivers(known))) };
  const properties = Object.entries(known).flatMap(([name, each]) => Object.entries(instead[name] ?? { [name]: each }));
  const place = (/** @type {[string, Schema]} */ [name]) => LAST.indexOf(name);
  return { ...schema, properties: Object.fromEntries(properties.sort((one, other) => place(one) - place(other))) };
}

/** @param {string} path @returns {Record<string, Schema>} */
function fieldsOf(path) {
  const found = SUBJECTS[/** @type {keyof typeof SUBJECTS} */ (path)]?.()?.properties ?? {};
  /** @type {[string, Schema][]} */
  const all = Object.entries(found).map(([name, each]) => [name, resolved(/** @type {Schema} */ (each))]);
  const plain = all.filter(([, each]) => each.type !== "object" && !resolved(each.items ?? {}).properties);
  const known = Object.fromEntries(plain);
  const usual = USUAL.filter((name) => name in known).map((name) => [name, known[name]]);
  const listed = { state: { enum: [...STATES.keys()] }, ...(known.status && { status: { enum: [...STATUSES.keys()] } }) };
  return plain.length ? { ...Object.fromEntries(usual), ...known, ...listed } : {};
}

/**
 * Returns the choice of a notifier, and the settings of each.
 * @param {Record<string, Schema>} known
 */
async function receivers({ notifier, settings }) {
  /** @type {{kind: string, settings: Schema}[]} */
  const kinds = (await get(NOTIFIERS)).data;
  const parts = kinds.map(({ kind, settings: { $ref, $defs } }) => {
    const own = $defs[$ref.split("/").pop()];
    return [`settings ${kind}`, { ...own, description: settings?.description, "x-name": "settings", "x-when": { notifier: [kind] } }];
  });
  return { notifier: { notifier: { ...notifier, enum: kinds.map((each) => each.kind) } }, settings: Object.fromEntries(parts) };
}
