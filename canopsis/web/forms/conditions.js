/** The condition editor: rows of field, comparison and value, or text for complex patterns. */
import { html, useState } from "../base/html.js";
import { CONDITION_TARGETS } from "../base/references.js";
import { t } from "../base/text.js";
import { fieldTitle } from "../ui/format.js";
import { Addresses } from "./addresses.js";
import { Control, worded } from "./control.js";
import { draftOf } from "./draft.js";
import { COMPARISONS, fieldNamed, patternOf, several, takesMany, takesNothing } from "./pattern.js";
import { Picker } from "./picker.js";
import { expectYaml, parse, write } from "./source.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./pattern.js").Row} Row */

const BLANK = { field: "", comparison: "$eq", value: "" };

/** @param {{schema: Schema, draft: Draft, change: (draft: Draft) => void, first: boolean, id: string, wrong: boolean}} props */
export function Conditions({ schema, draft, change, first, id, wrong }) {
  const known = schema["x-fields"];
  if (draft.kind !== "conditions") {
    const rows = rowsOfText(schema, draft.given);
    return html`<${Control} id=${id} name="pattern" kind="source" schema=${schema} given=${draft.given} first=${first} wrong=${wrong} change=${(/** @type {string} */ given) => change({ ...draft, given })} />
      ${rows ? html`<div class="more"><button type="button" onClick=${() => change(rows)}>${t("Edit as conditions")}</button></div>` : ""}`;
  }
  /** @type {Row[]} */
  const rows = draft.given;
  const set = (/** @type {Row[]} */ given) => change({ kind: "conditions", given });
  const toText = () => {
    expectYaml();
    const isBegun = rows.some((each) => each.field);
    change({ kind: "source", given: isBegun ? write(patternOf(rows.filter((each) => each.value.trim() || takesNothing(each.comparison)), known, "")) : "" });
  };
  return html`${rows.map((row, place) => html`<${Condition} id="${id}-${place}" fields=${known} row=${row} schema=${known[fieldNamed(row.field, known)] ?? {}} first=${first && place === 0}
      change=${(/** @type {Row} */ each) => set(rows.map((other, at) => (at === place ? each : other)))}
      remove=${rows.length > 1 ? () => set(rows.filter((_, at) => at !== place)) : null} />`)}
    <div class="more"><button type="button" onClick=${() => set([...rows, BLANK])}>${t("Add a condition")}</button>
      <button type="button" class="quiet" onClick=${toText}>${t("Edit as text")}</button></div>`;
}

/**
 * Returns the rows of a text, none where they cannot say it.
 * @param {Schema} schema @param {string} text
 */
function rowsOfText(schema, text) {
  try {
    const found = draftOf(schema, text.trim() ? parse(text, "") : undefined);
    return found.kind === "conditions" ? found : null;
  } catch {
    return null;
  }
}

/** @param {string} comparison */
function hint(comparison) {
  if (takesMany(comparison)) return t("Comma-separated values");
  return comparison === "$regex" ? t("Text or regular expression") : t("Value");
}

/** @param {{id: string, fields: Schema, row: Row, schema: Schema, first: boolean, change: (row: Row) => void, remove: (() => void) | null}} props */
function Condition({ id, fields, row, schema, first, change, remove }) {
  const set = (/** @type {Partial<Row>} */ part) => change({ ...row, ...part });
  const typed = (/** @type {keyof Row} */ name) => (/** @type {any} */ event) => set({ [name]: event.currentTarget.value });
  const many = takesMany(row.comparison);
  const chosen = several(row.value);
  const isListed = schema.enum && (many || ["$eq", "$ne"].includes(row.comparison));
  const target = row.field in fields && (many || ["$eq", "$ne"].includes(row.comparison)) && CONDITION_TARGETS[row.field];
  const named = { id, "aria-label": t("Value") };
  return html`<div class="condition">
    <${FieldChooser} known=${fields} field=${row.field} first=${first} change=${(/** @type {string} */ field) => set({ field })} />
    <select aria-label=${t("Comparison")} value=${row.comparison} onInput=${typed("comparison")}>${COMPARISONS.map((each) => html`<option value=${each.name}>${t(each.label)}</option>`)}</select>
    ${takesNothing(row.comparison) ? html`<span></span>`
      : target && many ? html`<div><${Addresses} target=${target} input=${{ ...named, value: chosen.join("\n") }} change=${(/** @type {string} */ lines) => set({ value: lines.replaceAll("\n", ", ") })} /></div>`
      : target ? html`<${Picker} target=${target} others=${schema["x-values"]} input=${{ ...named, value: row.value, onInput: typed("value") }} change=${(/** @type {string} */ value) => set({ value })} />`
      : isListed && many ? html`<${Control} id=${id} name=${row.field} kind="ticks" schema=${{ items: schema }} given=${schema.enum.filter((/** @type {any} */ each) => chosen.includes(String(each)))} change=${(/** @type {any[]} */ given) => set({ value: given.join(", ") })} />`
        : isListed ? html`<select aria-label=${t("Value")} value=${row.value} onInput=${typed("value")}><option value=""></option>${schema.enum.map((/** @type {any} */ each) => html`<option value=${String(each)}>${worded(row.field, each)}</option>`)}</select>`
          : html`<input aria-label=${t("Value")} placeholder=${hint(row.comparison)} value=${row.value} onInput=${typed("value")} list="${id}-values" autocomplete="off" />`}
    ${remove && html`<button type="button" class="quiet" aria-label=${t("Remove the condition")} onClick=${remove}>✕</button>`}
    <datalist id="${id}-values">${schema["x-values"]?.map((/** @type {string} */ each) => html`<option value=${each} />`)}</datalist>
  </div>`;
}

/** The value of the choice that turns the list into a text input. */
const OTHER = "infos.";

/**
 * The field of a condition: one of those that are known, or any other by its name.
 * @param {{known: Schema, field: string, first: boolean, change: (field: string) => void}} props
 */
function FieldChooser({ known, field, first, change }) {
  const [types, setTypes] = useState(false);
  const props = { "aria-label": t("Field"), autofocus: first, value: field };
  const names = Object.keys(known).filter((name) => name !== OTHER);
  if (types || !names.length || (field && !names.includes(field))) {
    const typed = (/** @type {any} */ event) => (setTypes(true), change(event.currentTarget.value));
    return html`<input ...${props} placeholder=${names.length ? "infos.site" : t("Field")} onInput=${typed} />`;
  }
  const choose = (/** @type {any} */ { currentTarget: { value } }) => (value === OTHER ? (setTypes(true), change("")) : change(value));
  return html`<select ...${props} onInput=${choose}><option value="">${t("Choose a field…")}</option>
    ${names.map((name) => html`<option value=${name}>${fieldTitle(name)}</option>`)}<option value=${OTHER}>${t("Another field…")}</option></select>`;
}
