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
/** The longest free text that the API accepts. */
const MAX_TEXT = 200;
/** @type {Record<string, string>} what other tools call a parameter */
const OTHER_NAMES = { host: "component", service: "resource", severity: "state", since: "from", until: "to" };
/** @type {Record<string, string>} the names that the console writes */
const SHOWN_NAMES = { component: "host", resource: "service" };
/** Ends the name of a parameter that stands for many: `infos.NAME` takes `infos.site`. */
const ANY_KEY = ".NAME";
const NAME = String.raw`\w+(?:\.(?:"[^"]*"|[^\s:"]+))?`;
const TOKEN = new RegExp(String.raw`((?:-(?!-)|(?:not|NOT)\s+)?)((?:(${NAME}):)?(?:"([^"]*)"?|(\S+)))`, "g");
const LAST = new RegExp(String.raw`(?:^|\s)-?((${NAME}):)?("[^"]*|\S*)$`);
/** @type {Record<string, string[]>} */
const NUMBERED = { state: STATES, status: STATUSES };

/**
 * Returns the parameters that a reader may name.
 * @param {Parameter[]} parameters
 */
const named = (parameters) => parameters.filter((each) => each.in === "query" && !PAGING.includes(each.name));

/**
 * Returns the parameter that a name means; of one that stands for many, under that name.
 * @param {string} name @param {Parameter[]} parameters @returns {Parameter | undefined}
 */
export function parameterOf(name, parameters) {
  const find = (/** @type {string | undefined} */ wanted) => named(parameters).find((each) => each.name === wanted);
  if (!name.includes(".")) return find(name) ?? find(OTHER_NAMES[name]);
  const family = find(name.split(".")[0] + ANY_KEY);
  return family && { ...family, name };
}

/** @param {string} text */
const quotes = (text) => (/\s/.test(text) ? `"${text}"` : text);

/** @param {string} name @returns {string} as it is written in a search */
const spelt = (name) => name.replace(/^(\w+\.)(.*[\s:].*)$/, '$1"$2"');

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

/** @param {Parameter} parameter @param {string} word */
function valueOf({ name, schema }, word) {
  if (/^(from|to)$/.test(name) && /^([0-9.]+ ?[a-z]+ ?)+$/i.test(word)) return `-${word}`;
  const values = schema.type === "boolean" ? ["true", "false"] : (schema.enum ?? schema.items?.enum ?? []).map(String);
  const spellings = (/** @type {string} */ value) => [wordOf(name, value), t(wordOf(name, value))].map((spelling) => spelling.toLowerCase());
  return values.find((/** @type {string} */ value) => spellings(value).includes(word.toLowerCase())) ?? word;
}

/**
 * Returns free text as the API accepts it. Copied text can have tabs and non-breaking spaces, and can be too long.
 * @param {string} text
 */
export function asSearchText(text) {
  const words = text.replace(/[\s\p{C}]+/gu, " ").trim();
  if (words.length <= MAX_TEXT) return words;
  const lastSpace = words.lastIndexOf(" ", MAX_TEXT);
  return words.slice(0, lastSpace > 0 ? lastSpace : MAX_TEXT);
}

/**
 * Returns free text with quotes around each word that `read` would take as a negation or a filter.
 * @param {string} text @param {Parameter[]} parameters
 */
function quoteOperators(text, parameters) {
  const isOperator = (/** @type {string} */ word) => !word.includes('"') && !read(`${word} next`, parameters).search?.startsWith(word);
  return text.replace(/"[^"]*"(?!\S)|\S+/g, (word) => (isOperator(word) ? `"${word}"` : word));
}

/**
 * Returns pasted text as a search. In an output such as "nginx is not running" or "at -5 °C", nothing is a negation.
 * @param {string} text @param {Parameter[]} parameters
 */
export function fromClipboard(text, parameters) {
  const { search, not: excluded = "", ...filters } = read(text, parameters);
  const isSearch = Object.keys(filters).length > 0 || !search || /(^|\t)\w+:\S/.test(excluded);
  return isSearch || !/\s(not\s|NOT\s|-\d)/.test(text) ? text : quoteOperators(text, parameters);
}

/**
 * Returns the parameters that a text stands for.
 * @param {string} text @param {Parameter[]} parameters @returns {Filter}
 */
export function read(text, parameters) {
  /** @type {string[]} */
  const words = [];
  /** @type {Filter} */
  const filter = {};
  const add = (/** @type {string} */ name, /** @type {string} */ value, between = "\t") => {
    filter[name] = filter[name] ? [filter[name], value].join(between) : value;
  };
  for (const [whole, excludes, term = "", name = "", quoted, plain] of text.matchAll(TOKEN)) {
    const parameter = parameterOf(name.replaceAll('"', ""), parameters);
    if (excludes && parameterOf(NOT, parameters)) add(NOT, term);
    else if (parameter && !excludes) {
      const values = (quoted ?? plain ?? "").split(",").map((each) => valueOf(parameter, each));
      add(parameter.name, values.join(","), valuesOf(parameter).length ? "," : "\t");
    } else words.push(whole);
  }
  const search = asSearchText(words.join(" "));
  return search ? { ...filter, search } : filter;
}

/**
 * Returns the text that stands for parameters.
 * @param {Filter} filter @param {Parameter[]} parameters
 */
export function write(filter, parameters) {
  const given = named(parameters).flatMap((each) => Object.keys(filter)
    .filter((name) => filter[name] && name.replace(/\..*/, ANY_KEY) === each.name).map((name) => ({ ...each, name })));
  const found = given.flatMap((each) => (filter[each.name] ?? "").split("\t").map((value) => token(each, value)));
  return [...found, quoteOperators(filter.search ?? "", parameters)].filter(Boolean).join(" ");
}

/**
 * Returns the term of a search that asks for a value.
 * @param {Parameter} parameter @param {string} value
 */
export function token(parameter, value) {
  if (parameter.name === NOT) return `-${/\s/.test(value) && !value.includes('"') ? `"${value}"` : value}`;
  const words = valuesOf(parameter).length ? value.split(",").map((each) => wordOf(parameter.name, each)).join(",") : value;
  return `${spelt(SHOWN_NAMES[parameter.name] ?? parameter.name)}:${quotes(words)}`;
}

/**
 * Returns what the last word of a text may become: a name, or a value of a name.
 * @param {string} text @param {Parameter[]} parameters
 * @param {(name: string) => string[]} seen values of a name that there are; of `infos.NAME`, the names (`infos.site`)
 * @returns {{text: string, label: string, about: string}[]}
 */
export function suggestions(text, parameters, seen) {
  const last = LAST.exec(text);
  const typed = (last?.[3] ?? "").replace(/^"/, "").toLowerCase();
  const before = text.slice(0, text.length - (last?.[3] ?? "").length);
  const known = named(parameters).filter((each) => each.name !== NOT);
  const parameter = parameterOf((last?.[2] ?? "").replaceAll('"', ""), known);
  if (!parameter) {
    const meant = Object.entries(OTHER_NAMES).flatMap(([other, its]) => (typed && other.startsWith(typed) ? its : []));
    const keys = (/** @type {Parameter} */ each) => (typed && each.name.endsWith(ANY_KEY) ? seen(each.name) : []);
    const all = known.flatMap((each) => [each, ...keys(each).map((name) => ({ ...each, name }))]);
    const found = all.filter((each) => each.name.toLowerCase().startsWith(typed) || meant.includes(each.name));
    const begun = (/** @type {string} */ name) => (name.endsWith(ANY_KEY) ? name.replace(ANY_KEY, ".") : `${spelt(SHOWN_NAMES[name] ?? name)}:`);
    const about = (/** @type {Parameter} */ { description }) => description.split(" Allowed:")[0] ?? "";
    return found.map((each) => ({ text: `${before}${begun(each.name)}`, label: `${SHOWN_NAMES[each.name] ?? each.name}:`, about: t(about(each)) }));
  }
  const values = valuesOf(parameter).length ? valuesOf(parameter) : seen(parameter.name);
  const found = values.filter((each) => each.toLowerCase().includes(typed)).slice(0, 12);
  return found.map((each) => ({ text: `${before}${quotes(each)} `, label: each, about: "" }));
}
