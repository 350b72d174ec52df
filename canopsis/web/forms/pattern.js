/** Converts between rule patterns and condition rows. Complex patterns stay text. */
import { Problem } from "../base/api.js";
import { t } from "../base/text.js";
import { isObject, read, same, write } from "./value.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {{field: string, comparison: string, value: string}} Row */

const EQUALS = "$eq";
const EXISTS = "$exists";
const ABSENT = "absent";
const ALL = "$and";
const LISTS = ["$in", "$nin"];
const TEXTS = ["$like", "$regex", "$word"];

export const COMPARISONS = [
  { name: EQUALS, label: "is" },
  { name: "$ne", label: "is not" },
  { name: "$in", label: "is one of" },
  { name: "$nin", label: "is none of" },
  { name: "$like", label: "matches (* is any text)" },
  { name: "$regex", label: "contains" },
  { name: "$word", label: "contains, in any case" },
  { name: "$gte", label: "is at least" },
  { name: "$lte", label: "is at most" },
  { name: "$gt", label: "is greater than" },
  { name: "$lt", label: "is less than" },
  { name: EXISTS, label: "exists" },
  { name: ABSENT, label: "does not exist" },
];

/** @param {string} comparison */
export const takesMany = (comparison) => LISTS.includes(comparison);
/** @param {string} comparison */
export const takesNothing = (comparison) => comparison === EXISTS || comparison === ABSENT;

/** @param {string} text */
export const several = (text) => text.split(",").map((each) => each.trim()).filter(Boolean);

/**
 * Returns the field that a typed name means: lists show the info `infos.site` as `site`, and `component` as host.
 * @param {string} name @param {Record<string, Schema>} known
 */
export function fieldNamed(name, known) {
  const alias = { host: "component", service: "resource" }[name];
  return [name, `infos.${name}`, alias].find((each) => each && Object.hasOwn(known, each)) ?? name;
}

/**
 * Returns the pattern of rows; those without a field say nothing. Throws Problem, which names `field`.
 * @param {Row[]} rows @param {Record<string, Schema>} known the fields that there are @param {string} field
 */
export function patternOf(rows, known, field) {
  /** @type {Map<string, any>} */
  const found = new Map();
  const more = [];
  for (const row of rows.filter((each) => each.field).map((each) => ({ ...each, field: fieldNamed(each.field, known) }))) {
    const test = testOf(row, known[row.field], field);
    const before = found.get(row.field);
    if (!found.has(row.field)) found.set(row.field, test);
    else if (isObject(before) && isObject(test) && !Object.keys(test).some((name) => name in before)) found.set(row.field, { ...before, ...test });
    else more.push({ [row.field]: test });
  }
  return Object.fromEntries(more.length ? [...found, [ALL, more]] : found);
}

/** @param {Row} row @param {Schema | undefined} schema @param {string} field */
function testOf({ field: name, comparison, value }, schema, field) {
  if (takesNothing(comparison)) return { [EXISTS]: comparison === EXISTS };
  if (!value.trim()) throw new Problem(0, { field, missing: true, detail: t("{field}: enter a value", { field: name }) });
  if (takesMany(comparison)) return { [comparison]: several(value).map((each) => read(each, schema)) };
  const wanted = TEXTS.includes(comparison) ? read(value, { type: "string" }) : read(value, schema);
  return comparison === EQUALS ? wanted : { [comparison]: wanted };
}

/**
 * Returns the rows that say the same as a pattern, or null where there are none.
 * @param {any} pattern @param {Record<string, Schema>} known
 */
export function rowsOf(pattern, known) {
  const rows = isObject(pattern) ? Object.entries(pattern).flatMap(([name, test]) => rowsOfField(name, test, known)) : [];
  try {
    return same(patternOf(rows, known, ""), pattern) ? rows : null;
  } catch {
    return null;
  }
}

/** @param {string} field @param {any} test @param {Record<string, Schema>} known @returns {Row[]} */
function rowsOfField(field, test, known) {
  if (field === ALL && Array.isArray(test)) return test.flatMap((each) => Object.entries(each).flatMap(([name, inner]) => rowsOfField(name, inner, known)));
  if (field.startsWith("$")) return [];
  const schema = known[field];
  const tests = Object.entries(isObject(test) ? test : { [EQUALS]: test });
  return tests.filter(([name]) => COMPARISONS.some((each) => each.name === name)).map(([comparison, value]) => {
    if (comparison === EXISTS) return { field, comparison: value ? EXISTS : ABSENT, value: "" };
    const text = takesMany(comparison) && Array.isArray(value) ? value.map((each) => write(each, schema)).join(", ") : write(value, TEXTS.includes(comparison) ? { type: "string" } : schema);
    return { field, comparison, value: text };
  });
}
