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
export function parse(text, field) {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (!globalThis.jsyaml) throw new Problem(0, { field, detail: /** @type {Error} */ (error).message });
  }
  try {
    return globalThis.jsyaml.load(text, { schema: schema() });
  } catch (error) {
    const { reason, mark } = /** @type {{reason: string, mark?: {line: number}}} */ (error);
    throw new Problem(0, { field, detail: t("Line {line} is not valid YAML or JSON: {why}", { line: (mark?.line ?? 0) + 1, why: reason }) });
  }
}

function schema() {
  const { Type, FAILSAFE_SCHEMA, types } = globalThis.jsyaml;
  const number = (/** @type {string} */ name, /** @type {RegExp} */ form) =>
    new Type(`tag:yaml.org,2002:${name}`, { kind: "scalar", resolve: (text) => form.test(text), construct: Number });
  return FAILSAFE_SCHEMA.extend({ implicit: [types.null, types.bool, number("int", INTEGER), number("float", NUMBER), types.merge] });
}
