/** A table of items. */
import { keyOf } from "../base/document.js";
import { html } from "../base/html.js";
import { t, title } from "../base/text.js";
import { shown } from "../ui/format.js";

/** @typedef {Record<string, any>} Thing */
/** @typedef {Record<string, (thing: Thing) => any>} Cells how columns are shown that are not just a field */

/**
 * Returns what a name with dots stands for.
 * @param {Thing} thing @param {string} name @returns {any}
 */
export const read = (thing, name) => name.split(".").reduce((found, each) => found?.[each], /** @type {any} */ (thing));

/**
 * @param {{rows: Thing[], columns: string, cells?: Cells, label: string, one?: string, chosen?: string, open?: (thing: Thing) => void}} props
 *   `columns` are names with blanks between, `one` is the path of one
 */
export function Table({ rows, columns, cells = {}, label, one, chosen, open }) {
  const names = columns.split(" ");
  const cell = (/** @type {Thing} */ row, /** @type {string} */ name, /** @type {number} */ place) => {
    if (name === "enabled" && row.enabled && row.unusable) return html`<b class="error" title=${row.unusable}>${t("Unusable")}</b>`;
    const value = cells[name] ? cells[name](row) : shown(name.split(".").pop() ?? "", read(row, name));
    return place || !open ? value : html`<button onClick=${(/** @type {Event} */ event) => (event.stopPropagation(), open(row))}>${value || t("(none)")}</button>`;
  };
  return html`<table aria-label=${label}>
    <thead><tr>${names.map((name) => html`<th scope="col">${title(name.split(".").pop() ?? "")}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr key=${keyOf(row, one)} class="${chosen && keyOf(row, one) === chosen ? "at" : ""} ${row.enabled === false ? "off" : ""}" onClick=${open && (() => open(row))}>
      ${names.map((name, place) => html`<td data-column=${name}>${cell(row, name, place)}</td>`)}</tr>`)}</tbody>
  </table>`;
}
