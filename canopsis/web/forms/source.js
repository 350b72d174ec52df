/** Whole objects as text: YAML, and so JSON too. */
import { Problem } from "../base/api.js";
import { t } from "../base/text.js";

/** Numbers as `canopsis rules` reads them: 0471 and 12:30 are texts. */
const INTEGER = /^-?(0|[1-9]\d{0,17})$/;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?([eE][-+]?\d+)?$/;

/** @type {Promise<unknown> | null} */
let loading = null;

/** Begins to load what reads YAML: somebody is about to write some. */
export function expectYaml() {
  loading ??= import("../vendor/yaml.js").catch(() => (loading = null));
}

/** Waits for what reads YAML, where somebody may have written some. */
export const yamlIsThere = async () => void (await loading);

/** @param {any} value */
export const write = (value) => JSON.stringify(value, null, 2);

/**
 * Returns the value that a text is. Throws Problem, which names `field`.
 * @param {string} text @param {string} field
 */
export const parse = (text, field) => read(text, field, (value) => value, () => globalThis.jsyaml.load(text, { schema: schema() }));

/**
 * Returns the documents of a file of the configuration, as the commands read it. Throws Problem, which names `field`.
 * @param {string} text @param {string} field @returns {unknown[]}
 */
export const parseAll = (text, field) => read(text, field, (value) => [value], () => {
  const load = (/** @type {boolean} */ asTyped) => globalThis.jsyaml.loadAll(text, null, { schema: schema(asTyped) });
  const documents = load(false);
  const typed = documents.some((each) => each?.kind === "table") ? load(true) : [];
  return documents.map((each, place) => (each?.kind === "table" ? typed[place] : each)).filter((each) => each !== null && each !== undefined);
});

/**
 * @param {string} text @param {string} field @param {(value: any) => any} ofJson @param {() => any} ofYaml
 */
function read(text, field, ofJson, ofYaml) {
  try {
    return ofJson(JSON.parse(text));
  } catch (error) {
    if (!globalThis.jsyaml) throw new Problem(0, { field, detail: /** @type {Error} */ (error).message });
  }
  try {
    return ofYaml();
  } catch (error) {
    const { reason, mark } = /** @type {{reason: string, mark?: {line: number}}} */ (error);
    throw new Problem(0, { field, detail: t("Line {line} is not valid YAML or JSON: {why}", { line: (mark?.line ?? 0) + 1, why: reason }) });
  }
}

/** @param {boolean} asTyped as in tables, where 1.10 is a text and no 1.1 */
function schema(asTyped = false) {
  const { Type, FAILSAFE_SCHEMA, types } = globalThis.jsyaml;
  const number = (/** @type {string} */ name, /** @type {RegExp} */ form) =>
    new Type(`tag:yaml.org,2002:${name}`, { kind: "scalar", resolve: (text) => form.test(text) && (!asTyped || [`${Number(text)}`, `${Number(text)}.0`].includes(text)), construct: Number });
  return FAILSAFE_SCHEMA.extend({ implicit: [types.null, types.bool, number("int", INTEGER), number("float", NUMBER), types.merge] });
}
