/** Whole objects as text: YAML, and so JSON too. */
import { Problem } from "../base/api.js";
import { t } from "../base/text.js";

/** Numbers as `canopsis rules` reads them: 0471 and 12:30 are texts. */
const INTEGER = /^-?(0|[1-9]\d{0,17})$/;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;

const MAX_ALIASED_SIZE = 16 * 2 ** 20;
const SIZE_OF_VALUE = 16;

/** @typedef {"numbers" | "keep_spelling" | "strings"} Decimals how a decimal is read, as in formats/yaml12.py */

/** @type {Promise<unknown> | null} */
let loading = null;
/** @type {typeof import("../vendor/yaml.js")} */
let yaml;

/** Begins to load what reads YAML: somebody is about to write some. */
export function expectYaml() {
  loading ??= import("../vendor/yaml.js").then((module) => (yaml = module), () => (loading = null));
}

/** Waits for what reads YAML, where somebody may have written some. */
export const yamlIsThere = async () => void (await loading);

/** @param {any} value */
export const write = (value) => JSON.stringify(value, null, 2);

/**
 * Returns the value that a text is. Throws Problem, which names `field`.
 * @param {string} text @param {string} field
 */
export const parse = (text, field) => read(text, field, (value) => value, () => expand(yaml.loadAll(text, { schema: schema() }).length ? yaml.load(text, { schema: schema() }) : undefined, chooseDecimals(field, "numbers"), { size: text.length * SIZE_OF_VALUE }));

/**
 * Returns the documents of a file of the configuration, as the commands read it. Throws Problem, which names `field`.
 * @param {string} text @param {string} field @returns {unknown[]}
 */
export const parseAll = (text, field) => read(text, field, (value) => [value], () => {
  const written = { size: text.length * SIZE_OF_VALUE };
  const documents = yaml.loadAll(text, { schema: schema() }).filter((document) => document !== null && document !== undefined);
  return documents.map((document) => expand(document, document.kind === "table" ? "keep_spelling" : "numbers", written));
});

/**
 * @param {string} text @param {string} field @param {(value: any) => any} ofJson @param {() => any} ofYaml
 */
function read(text, field, ofJson, ofYaml) {
  try {
    return ofJson(JSON.parse(text));
  } catch (error) {
    if (!yaml) throw new Problem(0, { field, detail: /** @type {Error} */ (error).message });
  }
  try {
    return ofYaml();
  } catch (error) {
    const { message, reason = message, mark } = /** @type {{message: string, reason?: string, mark?: {line: number}}} */ (error);
    const why = reason === "deficient indentation" ? t("it continues the line above, so indent it further") : reason;
    throw new Problem(0, { field, detail: t("Line {line} is not valid YAML or JSON: {why}", { line: (mark?.line ?? 0) + 1, why }) });
  }
}

/** A decimal as it was typed. Its place in the document decides whether it is a number. */
class Decimal {
  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }

  // As a key, the parser converts it to a string, but only if it is no plain object.
  [Symbol.toStringTag] = "Decimal";
  toString() {
    return this.text;
  }
}

/** @param {string} key @param {Decimals} inherited @returns {Decimals} */
function chooseDecimals(key, inherited) {
  if (["$gt", "$gte", "$lt", "$lte"].includes(key)) return "numbers";
  if (key.split(".")[0] === "infos") return "strings";
  return ["pattern", "table"].includes(key) && inherited === "numbers" ? "keep_spelling" : inherited;
}

/**
 * Returns a copy of a parsed value with its aliases expanded and its decimals converted.
 * @param {any} value @param {Decimals} decimals @param {{size: number}} written the size that the text can have without aliases, which is counted down
 * @returns {any}
 */
function expand(value, decimals, written) {
  written.size -= SIZE_OF_VALUE + (typeof value === "string" ? value.length : 0);
  if (written.size < -MAX_ALIASED_SIZE) throw new Error(t("its aliases (*name) expand to more than 16 MiB"));
  if (value instanceof Decimal) {
    const number = Number(value.text);
    const keepsSpelling = [`${number}`, `${number}.0`].includes(value.text);
    return decimals === "numbers" || (decimals === "keep_spelling" && keepsSpelling) ? number : value.text;
  }
  if (Array.isArray(value)) return value.map((item) => expand(item, decimals, written));
  if (value === null || typeof value !== "object") return value;
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [key, expand(member, chooseDecimals(key, decimals), written)]));
}

function schema() {
  /** @param {string} name @param {RegExp} form @param {(text: string) => unknown} convert */
  const tag = (name, form, convert) => yaml.defineScalarTag(`tag:yaml.org,2002:${name}`, { implicit: true, resolve: (text) => (form.test(text) ? convert(text) : yaml.NOT_RESOLVED), identify: () => false });
  const integer = tag("int", INTEGER, (text) => (Number.isSafeInteger(Number(text)) ? Number(text) : new Decimal(text)));
  const decimal = tag("float", NUMBER, (text) => new Decimal(text));
  return yaml.FAILSAFE_SCHEMA.withTags(yaml.nullCoreTag, yaml.boolCoreTag, integer, decimal, yaml.mergeTag, yaml.legacyMapTag);
}
