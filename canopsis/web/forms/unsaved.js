/** Keeps what a user has typed and not saved, so that it survives leaving the page and logging in again. */
import { useState } from "../base/html.js";
import { me } from "../base/me.js";
import { readFromTab, storeInTab } from "../base/tab_storage.js";
import { fieldsOf } from "./draft.js";
import { isSameDraft } from "./merge.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {import("./draft.js").Drafts} Drafts */
/** @typedef {{base: Drafts, mine: Drafts}} Edits the changed fields, before and after */

/** The URL of a webhook is its password, and settings without a form of their own can hold anything. */
const SECRET_NAMES = /(^|_)url$|^settings$/;

/** @param {string} formKey */
const storageKey = (formKey) => `unsaved ${JSON.stringify([me.value?.name, formKey])}`;

/**
 * Returns the fields that the user has changed, except secrets: a browser may write its storage to disk.
 * @param {Schema} schema @param {Edits} versions @returns {Edits}
 */
function findEdits(schema, { base, mine }) {
  /** @type {Edits} */
  const edits = { base: {}, mine: {} };
  for (const [name, field] of fieldsOf(schema)) {
    if (field.writeOnly || isSameDraft(base[name], mine[name])) continue;
    if (base[name].kind === "part" && mine[name].kind === "part") {
      const inner = findEdits(field, { base: base[name].given, mine: mine[name].given });
      if (!Object.keys(inner.mine).length) continue;
      edits.base[name] = { kind: "part", given: inner.base };
      edits.mine[name] = { kind: "part", given: inner.mine };
    } else if (!SECRET_NAMES.test(field["x-name"] ?? name)) {
      edits.base[name] = base[name];
      edits.mine[name] = mine[name];
    }
  }
  return edits;
}

/** @param {string} formKey @param {Schema} schema @param {Edits} versions all fields, before and after */
export function keepEdits(formKey, schema, versions) {
  const edits = findEdits(schema, versions);
  storeInTab(storageKey(formKey), Object.keys(edits.mine).length ? edits : null);
}

/** @param {string} formKey @returns {Edits | null} */
export const readEdits = (formKey) => readFromTab(storageKey(formKey));

/** @param {string} formKey */
export const discardEdits = (formKey) => storeInTab(storageKey(formKey), null);

/**
 * The state of a single text box outside a dialog. Set it to "" once it is saved.
 * @param {string} formKey @returns {[string, (text: string) => void]}
 */
export function useUnsavedText(formKey) {
  const [, redraw] = useState(0);
  const key = storageKey(formKey);
  const setText = (/** @type {string} */ text) => {
    storeInTab(key, text || null);
    redraw((count) => count + 1);
  };
  return [readFromTab(key) ?? "", setText];
}
