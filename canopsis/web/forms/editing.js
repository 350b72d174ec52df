/** The content of a form: it is restored after an interruption, and merged with somebody else's edit. */
import { html, useState } from "../base/html.js";
import { t, title } from "../base/text.js";
import { draftsOf, fieldsOf } from "./draft.js";
import { mergeDrafts, withDraft } from "./merge.js";
import { discardEdits, keepEdits, readEdits } from "./unsaved.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {import("./draft.js").Drafts} Drafts */
/**
 * @typedef {object} EditingState
 * @property {Drafts} base the form without the user's changes
 * @property {Drafts} drafts
 * @property {import("./merge.js").Merge["taken"]} taken
 * @property {import("./merge.js").Merge["conflicts"]} conflicts
 * @property {"" | "restored" | "merged"} notice
 * @property {number} generation goes up when fields change without the user typing, so that their controls start again
 */

/** The kinds of fields whose draft is a readable text. */
const PLAIN_KINDS = ["text", "number", "lines", "source"];

/** @param {Drafts} base @returns {EditingState} */
const pristine = (base) => ({ base, drafts: base, taken: [], conflicts: [], notice: "", generation: 0 });

/** @param {{schema: Schema, values: Record<string, any>, formKey: string, isStoredItem: boolean}} form without a `formKey`, nothing is kept */
export function useEditing({ schema, values, formKey, isStoredItem }) {
  const [state, setState] = useState(() => {
    const base = draftsOf(schema, values);
    const edits = formKey ? readEdits(formKey) : null;
    if (!edits) return pristine(base);
    const { drafts, conflicts } = mergeDrafts({ ...edits, theirs: base });
    // The defaults of a new item, such as the current time, are nobody's edit.
    return /** @type {EditingState} */ ({ ...pristine(base), drafts, conflicts: isStoredItem ? conflicts : [], notice: "restored" });
  });
  const update = (/** @type {EditingState} */ next) => {
    if (formKey) keepEdits(formKey, schema, { base: next.base, mine: next.drafts });
    setState(next);
  };
  const generation = state.generation + 1;
  return {
    ...state,
    setDrafts: (/** @type {Drafts} */ drafts) => update({ ...state, drafts }),
    forget: () => discardEdits(formKey),
    reset: () => update({ ...pristine(state.base), generation }),
    /** Returns whether the other person has changed a field of this form. @param {Record<string, any>} theirValues */
    merge(theirValues) {
      const theirs = draftsOf(schema, theirValues);
      const merge = mergeDrafts({ base: state.base, mine: state.drafts, theirs });
      const hasChanges = merge.taken.length + merge.conflicts.length > 0;
      if (hasChanges) update({ ...merge, base: theirs, notice: "merged", generation });
      return hasChanges;
    },
    /** @param {EditingState["conflicts"][number]} conflict */
    acceptTheirs(conflict) {
      const drafts = withDraft(state.drafts, conflict.path, conflict.theirs);
      update({ ...state, drafts, conflicts: state.conflicts.filter((other) => other !== conflict), generation });
    },
  };
}

/** @param {Schema} schema @param {string[]} path @returns {[string, Schema]} the label and the schema of a field */
function describeField(schema, [name, ...rest]) {
  const field = Object.fromEntries(fieldsOf(schema))[name];
  if (rest.length) return describeField(field, rest);
  return [field.title && !field.properties ? t(field.title) : title(field["x-name"] ?? name), field];
}

/** @param {{schema: Schema, editing: ReturnType<typeof useEditing>}} props */
export function EditingNotice({ schema, editing }) {
  const { notice, taken, conflicts } = editing;
  if (!notice) return null;
  const conflictRow = (/** @type {EditingState["conflicts"][number]} */ conflict) => {
    const [label, field] = describeField(schema, conflict.path);
    const isReadable = PLAIN_KINDS.includes(conflict.theirs.kind) && conflict.theirs.given && !field["x-control"];
    return html`<p>${t("You both changed “{field}”. The form has your version.", { field: label })}
      ${isReadable && ` ${t("Theirs: {value}", { value: conflict.theirs.given })}`}${" "}
      <button type="button" onClick=${() => editing.acceptTheirs(conflict)}>${t("Use theirs")}</button></p>`;
  };
  const takenLabels = taken.map((path) => describeField(schema, path)[0]).join(", ");
  return html`<div class="form-summary" role=${notice === "merged" ? "alert" : "status"}>
    ${
      notice === "merged"
        ? html`<p><b>${t("Somebody else has changed this meanwhile. Check the form, and save again.")}</b></p>`
        : html`<p>${t("Your unsaved changes are restored.")} <button type="button" onClick=${editing.reset}>${t("Discard them")}</button></p>`
    }
    ${takenLabels && html`<p>${t("The form now has their changes to: {fields}.", { fields: takenLabels })}</p>`}
    ${conflicts.map(conflictRow)}
  </div>`;
}
