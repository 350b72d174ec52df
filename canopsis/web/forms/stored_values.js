/** Keeps a save from changing what the user has not touched. */
import { applies } from "../base/document.js";
import { fieldsOf, variantOf } from "./draft.js";
import { isObject, same } from "./value.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {Record<string, any>} Item */

/**
 * Returns a body without the defaults that a form has filled in. Once stored, they would appear in exports, and would no longer
 * follow the default of a later release.
 * @param {Schema} schema of the form @param {Item} body @param {Item} stored @returns {Item}
 */
export function omitAddedDefaults(schema, body, stored) {
  const kept = { ...body };
  for (const [key, field] of fieldsOf(schema)) {
    const name = field["x-name"] ?? key;
    const value = body[name];
    if (value === undefined || !applies(field, (other) => body[other])) continue;
    if (!(name in stored) && !schema.required?.includes(key) && isImplied(field, value, { body, stored })) {
      delete kept[name];
    } else if (field.properties && isObject(value)) {
      kept[name] = omitAddedDefaults(field, value, stored[name] ?? {});
    } else if (field.items && Array.isArray(value)) {
      kept[name] = value.map((item, index) => omitFromListItem(field, item, stored[name]?.[index]));
    }
  }
  return kept;
}

/**
 * Returns whether leaving a value out means the same as sending it.
 * @param {Schema} field @param {unknown} value @param {{body: Item, stored: Item}} item
 */
function isImplied(field, value, { body, stored }) {
  // The default of a time is the form's proposal, which the API does not know.
  if (field["x-zoned"]) return false;
  if (same(value, field.default)) return true;
  // The form needs a zone to show times. The item needs it only for new times, or to repeat.
  const isZoneOfTimes = field.format === "x-zone" && Array.isArray(field["x-with"]) && !body.rrule && !body.cron;
  return isZoneOfTimes && field["x-with"].every((/** @type {string} */ name) => same(body[name], stored[name]));
}

/** @param {Schema} list @param {unknown} item @param {unknown} stored */
function omitFromListItem(list, item, stored) {
  if (!isObject(item)) return item;
  const fields = /** @type {Item} */ (item);
  return omitAddedDefaults(variantOf(list, fields.type), fields, isObject(stored) ? /** @type {Item} */ (stored) : {});
}

/** @param {unknown} value */
const isRounded = (value) => Number.isInteger(value) && !Number.isSafeInteger(value);

/** Returns whether a value has an integer that JavaScript cannot hold exactly, such as a time in nanoseconds. @param {any} value @returns {boolean} */
export const hasRoundedInteger = (value) =>
  typeof value === "object" && value ? Object.values(value).some(hasRoundedInteger) : isRounded(value);

/**
 * Returns a body whose unchanged values have all the digits of the stored item.
 * @param {Item} body @param {string} response the JSON text of the API's response with that item
 */
export function restoreDigits(body, response) {
  const { rawJSON } = /** @type {any} */ (JSON);
  if (!rawJSON) return body;
  const keepDigits = (/** @type {string} */ _name, /** @type {unknown} */ value, /** @type {any} */ context = {}) =>
    isRounded(value) ? rawJSON(context.source) : value;
  /** @param {any} value @param {any} rounded @param {any} exact @returns {any} */
  const restore = (value, rounded, exact) => {
    if (same(value, rounded)) return exact;
    if (Array.isArray(value)) return value.map((item, index) => restore(item, rounded?.[index], exact?.[index]));
    if (!isObject(value)) return value;
    return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, restore(item, rounded?.[name], exact?.[name])]));
  };
  return restore(body, JSON.parse(response).data?.[0], JSON.parse(response, keepDigits).data?.[0]);
}
