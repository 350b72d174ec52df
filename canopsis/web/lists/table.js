/** A table of items. */
import { displayName } from "../base/directory.js";
import { keyOf } from "../base/document.js";
import { html, render } from "../base/html.js";
import { withNames } from "../base/references.js";
import { t, title } from "../base/text.js";
import { momentOf } from "../ui/format.js";
import { exported } from "./csv.js";
import { fieldInWords } from "./facts.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {Record<string, any>} Thing */
/** @typedef {Record<string, (thing: Thing) => any>} Cells how columns are shown that are not just a field */
/** @typedef {{name: string, heading: string, cell: (thing: Thing) => any}} Column */

/**
 * Returns what a name with dots stands for.
 * @param {Thing} thing @param {string} name @returns {any}
 */
export const read = (thing, name) => name.split(".").reduce((found, each) => found?.[each], /** @type {any} */ (thing));

/** @param {string} name @param {Cells} cells @param {Schema | null} [schema] of a row @returns {Column} */
function columnOf(name, cells, schema) {
  const last = name.split(".").pop() ?? "";
  const cell = (/** @type {Thing} */ row) => {
    if (name === "enabled" && row.enabled && row.unusable) return html`<b class="error" title=${row.unusable}>${t("Unusable")}</b>`;
    if (name === "resource" && row.component === "business-services") return displayName("business_service", row.resource);
    return cells[name] ? cells[name](row) : fieldInWords(last, withNames(schema?.properties?.[name], read(row, name)));
  };
  return { name, heading: title(last), cell };
}

/** @param {any} cell @returns {string} what it shows, without its buttons */
function textOf(cell) {
  if (!cell || typeof cell === "string") return cell || "";
  const box = document.createElement("div");
  render(cell, box);
  for (const button of box.querySelectorAll("button")) button.remove();
  const text = (box.textContent ?? "").replace(/\s+/g, " ").trim();
  render(null, box);
  return text;
}

/**
 * Returns the header and the rows of a table for a spreadsheet.
 * @param {Thing[]} rows @param {string} columns @param {Cells} [cells] @param {Schema | null} [schema]
 */
export function tableOf(rows, columns, cells = {}, schema = null) {
  const all = columns.split(" ").map((name) => columnOf(name, cells, schema));
  const text = (/** @type {Thing} */ row, /** @type {Column} */ { name, cell }) => {
    const [value, words] = [read(row, name), cell(row)];
    const isTimeOrNumber = typeof value === "number" || momentOf(name, value) !== null;
    return isTimeOrNumber ? exported(name, value) : textOf(words);
  };
  return [all.map((each) => each.heading), ...rows.map((row) => all.map((each) => text(row, each)))];
}

/**
 * @param {{rows: Thing[], columns: string | Column[], cells?: Cells, schema?: Schema | null, label: string, one?: string, chosen?: string, open?: (thing: Thing) => void}} props
 *   `columns` may be names with blanks between, `one` is the path of one
 */
export function Table({ rows, columns, cells = {}, schema, label, one, chosen, open }) {
  const all = typeof columns === "string" ? columns.split(" ").map((name) => columnOf(name, cells, schema)) : columns;
  const cell = (/** @type {Thing} */ row, /** @type {any} */ value, /** @type {number} */ place) =>
    place || !open ? value : html`<button onClick=${(/** @type {Event} */ event) => (event.stopPropagation(), open(row))}>${value || t("(none)")}</button>`;
  return html`<table aria-label=${label}>
    <thead><tr>${all.map((each) => html`<th scope="col">${each.heading}</th>`)}</tr></thead>
    <tbody>${rows.map((row) => html`<tr key=${keyOf(row, one)} class="${chosen && keyOf(row, one) === chosen ? "at" : ""} ${row.enabled === false ? "off" : ""}" onClick=${open && (() => open(row))}>
      ${all.map((each, place) => html`<td data-column=${each.name} data-heading=${each.heading}>${cell(row, each.cell(row), place)}</td>`)}</tr>`)}</tbody>
  </table>`;
}
