/**
 * The search language: `state:critical component:web1 disk` in place of `?state=2&component=web1&search=disk`.
 *
 * Its names are the parameters that a list has in the API, which reads the same as `q` (core/matching/search.py). What has no name is
 * searched as text.
 */
import { t } from "../base/text.js";
import { STATES, STATUSES } from "./format.js";

/** @typedef {import("../base/document.js").Parameter} Parameter */
/** @typedef {Record<string, string>} Filter */

const PAGING = ["limit", "start", "after", "sort", "search", "q"];
/** The parameter for what is left out. */
const NOT = "not";
/** @type {Record<string, string>} what other tools call a parameter */
const OTHER_NAMES = { host: "component", service: "resource", severity: "state", owner: "acked_by", since: "from", until: "to" };
const TOKEN = /((?:-(?!-)|(?:not|NOT)\s+)?)((?:(\w+):)?(?:"([^"]*)"?|(\S+)))/g;
/** @type {Record<string, string[]>} */
const NUMBERED = { state: STATES, status: STATUSES };

/**
 * Returns the parameters that a reader may name.
 * @param {Parameter[]} parameters
 */
const named = (parameters) => parameters.filter((each) => each.in === "query" && !PAGING.includes(each.name));

/**
 * Returns the words for the values that a parameter takes; none where it takes any.
 * @param {Parameter} parameter @returns {string[]}
 */
export function valuesOf({ name, schema }) {
  if (schema.type === "boolean") return ["yes", "no"];
  const found = schema.enum ?? schema.items?.enum ?? [];
  return found.map((/** @type {any} */ each) => wordOf(name, String(each)));
}

/** @param {string} name @param {string} value */
const wordOf = (name, value) => ({ true: "yes", false: "no" })[value] ?? NUMBERED[name]?.[Number(value)] ?? value;

/** @param {string} name @param {string} word */
function valueOf(name, word) {
  if (/^(from|to)$/.test(name) && /^[0-9]+[smhd]$/.test(word)) return `-${word}`;
  const place = NUMBERED[name]?.indexOf(word) ?? -1;
  return place >= 0 ? String(place) : ({ yes: "true", no: "false" })[word] ?? word;
}

/**
 * Returns the parameters that a text stands for.
 * @param {string} text @param {Parameter[]} parameters @returns {Filter}
 */
export function read(text, parameters) {
  const known = new Map(named(parameters).map((each) => [each.name, each]));
  /** @type {string[]} */
  const words = [];
  /** @type {Filter} */
  const filter = {};
  const add = (/** @type {string} */ name, /** @type {string} */ value, between = "\t") => {
    filter[name] = filter[name] ? [filter[name], value].join(between) : value;
  };
  for (const [whole, excludes, term = "", name = "", quoted, plain] of text.matchAll(TOKEN)) {
    const parameter = known.get(name) ?? known.get(OTHER_NAMES[name] ?? "");
    if (excludes && known.has(NOT)) add(NOT, term);
    else if (parameter && !excludes) {
      const values = (quoted ?? plain ?? "").split(",").map((each) => valueOf(parameter.name, each));
      add(parameter.name, values.join(","), valuesOf(parameter).length ? "," : "\t");
    } else words.push(whole.replaceAll('"', ""));
  }
  const search = words.filter(Boolean).join(" ");
  return search ? { ...filter, search } : filter;
}

/**
 * Returns the text that stands for parameters.
 * @param {Filter} filter @param {Parameter[]} parameters
 */
export function write(filter, parameters) {
  const found = named(parameters).filter((each) => filter[each.name]).flatMap((each) => (filter[each.name] ?? "").split("\t").map((value) => token(each, value)));
  return [...found, filter.search ?? ""].filter(Boolean).join(" ");
}

/** @param {Parameter} parameter @param {string} value */
function token(parameter, value) {
  if (parameter.name === NOT) return `-${/\s/.test(value) && !value.includes('"') ? `"${value}"` : value}`;
  const words = valuesOf(parameter).length ? value.split(",").map((each) => wordOf(parameter.name, each)).join(",") : value;
  return `${parameter.name}:${/\s/.test(words) ? `"${words}"` : words}`;
}

/**
 * Returns what the last word of a text may become: a name, or a value of a name.
 * @param {string} text @param {Parameter[]} parameters
 * @param {(name: string) => string[]} seen values of a name that there are
 * @returns {{text: string, label: string, about: string}[]}
 */
export function suggestions(text, parameters, seen) {
  const last = /(?:^|\s)-?((\w+):)?("[^"]*|\S*)$/.exec(text);
  const typed = (last?.[3] ?? "").replace(/^"/, "").toLowerCase();
  const before = text.slice(0, text.length - (last?.[3] ?? "").length);
  const known = named(parameters).filter((each) => each.name !== NOT);
  const name = last?.[2] ?? "";
  const parameter = known.find((each) => each.name === name) ?? known.find((each) => each.name === OTHER_NAMES[name]);
  if (!parameter) {
    const meant = Object.entries(OTHER_NAMES).flatMap(([other, its]) => (typed && other.startsWith(typed) ? its : []));
    const found = known.filter((each) => each.name.startsWith(typed) || meant.includes(each.name));
    const about = (/** @type {Parameter} */ { description }) => description.split(" Allowed:")[0] ?? "";
    return found.map((each) => ({ text: `${before}${each.name}:`, label: `${each.name}:`, about: t(about(each)) }));
  }
  const values = valuesOf(parameter).length ? valuesOf(parameter) : seen(parameter.name);
  const found = values.filter((each) => each.toLowerCase().includes(typed)).slice(0, 12);
  return found.map((each) => ({ text: `${before}${/\s/.test(each) ? `"${each}"` : each} `, label: each, about: "" }));
}
