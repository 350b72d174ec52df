/** The fields of an item in words. Its JSON is shown only on request. */
import { destinationInWords } from "../base/directory.js";
import { html, useState } from "../base/html.js";
import { withNames } from "../base/references.js";
import { t, title } from "../base/text.js";
import { worded } from "../forms/control.js";
import { repeatInWords } from "../forms/schedule.js";
import { isObject } from "../forms/value.js";
import { conditionsInWords } from "../rules/conditions.js";
import { shown } from "../ui/format.js";

/** @typedef {Record<string, any>} Item */

/** Bookkeeping that means nothing to a user. */
const INTERNAL = ["_id", "id", "rev", "order", "wake_at", "source_type", "alarm_id", "alert"];
/** Fields whose values come from a fixed list of words. */
const WORDS = ["on", "happened", "notifier", "type", "event_type", "by", "watch", "on_failure"];
/** Fields whose keys were chosen by a user, and are not translated. */
const OWN_KEYS = ["infos", "headers", "rows", "extra", "fields"];
const PATTERNS = ["pattern", "cause"];
const MAX_ENTRIES = 100;

/** @param {any} value */
const isEmpty = (value) =>
  value === null || value === undefined || value === "" || (typeof value === "object" && !Object.keys(value).length);

/**
 * Returns a field as it is shown in a table or on one line.
 * @param {string} name @param {any} value
 */
export function fieldInWords(name, value) {
  if (isEmpty(value)) return "";
  if (PATTERNS.includes(name) && isObject(value)) return conditionsInWords(value);
  if (name === "receiver" && typeof value === "string") return destinationInWords(value);
  if (name === "rrule") return repeatInWords(value);
  const words = [value].flat();
  if (WORDS.includes(name) && words.every((each) => typeof each === "string")) return words.map((each) => worded(name, each)).join(", ");
  return shown(name, value);
}

/** @param {{item: Item, omit?: string[], cells?: import("./table.js").Cells, schema?: import("../base/document.js").Schema | null}} props `cells` show some fields as the list does */
export function Facts({ item, omit = [], cells = {}, schema }) {
  const [showsJson, setShowsJson] = useState(false);
  const { counts = {}, ...own } = withNames(schema, item);
  const asInList = Object.keys(own)
    .map((name) => [name, cells[name]?.(item)])
    .filter(([, words]) => typeof words === "string");
  const entries = Object.entries({ ...own, ...Object.fromEntries(asInList), ...(counts.matched || counts.failed ? counts : {}) });
  return html`<${Entries} entries=${entries.filter(([name]) => !INTERNAL.includes(name) && !omit.includes(name))} />
    <button class="more" aria-expanded=${showsJson} onClick=${() => setShowsJson(!showsJson)}>${t("Show as JSON")}</button>
    ${showsJson && html`<pre class="output" tabindex="0">${JSON.stringify(item, null, 2)}</pre>`}`;
}

/** @param {{entries: [string, any][], hasOwnKeys?: boolean}} props */
function Entries({ entries, hasOwnKeys = false }) {
  const filled = entries.filter(([, value]) => !isEmpty(value));
  const entry = (/** @type {[string, any]} */ [name, value]) =>
    html`<dt>${hasOwnKeys ? name : title(name)}</dt><dd><${Value} name=${hasOwnKeys ? "" : name} value=${value} hasOwnKeys=${hasOwnKeys} /></dd>`;
  return html`<dl>${filled.slice(0, MAX_ENTRIES).map(entry)}</dl>
    ${filled.length > MAX_ENTRIES && html`<small>${t("{count} more", { count: filled.length - MAX_ENTRIES })}</small>`}`;
}

/** @param {{name: string, value: any, hasOwnKeys: boolean}} props @returns {any} */
function Value({ name, value, hasOwnKeys }) {
  if (typeof value === "string" && (value.includes("\n") || name === "body")) return html`<pre tabindex="0">${value}</pre>`;
  if (Array.isArray(value) && value.some(isObject)) {
    return html`<ol class="parts">${value.map((each) => html`<li><${Value} name="" value=${each} hasOwnKeys=${hasOwnKeys} /></li>`)}</ol>`;
  }
  if (isObject(value) && !PATTERNS.includes(name)) {
    return html`<${Entries} entries=${Object.entries(value)} hasOwnKeys=${hasOwnKeys || OWN_KEYS.includes(name)} />`;
  }
  return fieldInWords(name, value);
}
