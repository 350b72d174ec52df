/** Puts the conditions of a rule into words. */
import { CONDITION_TARGETS, labelOf } from "../base/references.js";
import { t } from "../base/text.js";
import { COMPARISONS } from "../forms/pattern.js";
import { isObject } from "../forms/value.js";
import { capitalised, fieldTitle, shown, STATES, statusOf } from "../ui/format.js";

/** @typedef {Record<string, any>} Pattern */

/** Conditions that read better as a short phrase, if they only list values. */
const PHRASES = [
  { field: "infos.site", label: "in {value}" },
  { field: "component", label: "on {value}" },
  { field: "resource", label: "for the service {value}" },
  { field: "team", label: "of the team {value}" },
  { field: "tags", label: "tagged {value}" },
];

/** @param {string} field @param {any} value @returns {string} */
function valueInWords(field, value) {
  if (Array.isArray(value)) return value.map((each) => valueInWords(field, each)).join(", ");
  if (field === "state" && STATES[value]) return t(STATES[value] ?? "");
  if (field === "status" && typeof value === "number") return statusOf(value);
  if (value === "" || value === null) return t("(none)");
  if (typeof value === "string" && field in CONDITION_TARGETS) return labelOf(CONDITION_TARGETS[field] ?? "", value);
  return typeof value === "object" ? shown("", value) : String(value);
}

/** @param {string} field @param {any} test @returns {string} */
function testInWords(field, test) {
  const { $options: _, ...comparisons } = /** @type {Pattern} */ (isObject(test) ? test : { $eq: test });
  const words = Object.entries(comparisons).map(([operator, value]) => {
    if (operator === "$exists") return value ? t("exists") : t("does not exist");
    if (operator === "$not") return t("not ({condition})", { condition: testInWords(field, value) });
    if (operator === "$all") return `${t("has all of")} ${valueInWords(field, value)}`;
    if (operator === "$like") return `${t("matches")} ${value}`;
    return `${t(COMPARISONS.find((each) => each.name === operator)?.label ?? operator)} ${valueInWords(field, value)}`;
  });
  return words.join(` ${t("and")} `);
}

/** @param {Pattern} pattern @returns {string} */
export function conditionsInWords(pattern) {
  const alternatives = (/** @type {Pattern[]} */ parts) => parts.map(conditionsInWords).join(` ${t("or")} `);
  const words = Object.entries(pattern).map(([field, test]) => {
    if (field === "$and") return test.map(conditionsInWords).join(` ${t("and")} `);
    if (field === "$or") return `(${alternatives(test)})`;
    if (field === "$nor" || field === "$not") return t("not ({condition})", { condition: alternatives([test].flat()) });
    if (field === "tags" && typeof test === "string") return t("Tags include {value}", { value: test });
    return `${fieldTitle(field)} ${testInWords(field, test)}`;
  });
  return words.join(` ${t("and")} `);
}

/**
 * Returns the values that a test accepts, or null if it is not a plain list.
 * @param {any} test @returns {any[] | null}
 */
function listedValues(test) {
  if (test === undefined || test === null) return null;
  if (!isObject(test)) return [test];
  return Object.keys(test).join() === "$in" && test.$in.length ? test.$in : null;
}

/**
 * Returns the alarms that a pattern selects, such as "Critical in Paris".
 * @param {Pattern} pattern
 */
export function alarmsInWords(pattern) {
  const rest = { ...pattern };
  const take = (/** @type {string} */ field) => {
    const values = listedValues(rest[field]);
    if (values) delete rest[field];
    const words = values?.map((value) => valueInWords(field, value));
    return (field === "infos.site" ? words?.map(capitalised) : words)?.join(` ${t("or")} `);
  };
  const states = take("state") ?? t("Any alarm");
  const phrases = PHRASES.map(({ field, label }) => {
    const value = take(field);
    return value && t(label, { value });
  });
  const others = Object.keys(rest).length > 0 && t("where {conditions}", { conditions: conditionsInWords(rest) });
  return capitalised([states, ...phrases, others].filter(Boolean).join(" "));
}
