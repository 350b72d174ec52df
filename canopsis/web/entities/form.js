/** The form for the facts of an entity. */
import { post, Problem } from "../base/api.js";
import { operation, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { change } from "../base/route.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { same } from "../forms/value.js";
import { say } from "../ui/toast.js";
import { NAMED, nameOf, ONE, ownOf, PATH } from "./facts.js";

/** @typedef {import("./facts.js").Entity} Entity */
/** @typedef {{name: string, text: string, was?: any}} Row an info as it is typed; `was` is its stored value */

/** @param {any} value */
const written = (value) => (typeof value === "string" ? value : JSON.stringify(value));

/**
 * Returns the value of an info: a text stays a text, and a new value is typed as in a spreadsheet.
 * @param {Row} row
 */
function valueOf({ text, was }) {
  if (was !== undefined && text === written(was)) return was;
  if (text === "") return null;
  if (typeof was === "string" || !/^(true|false|0|-?[1-9]\d{0,14}|\[.*\])$/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/**
 * Returns the infos that differ from those that are stored, null for those that are gone. Throws Problem.
 * @param {Row[]} rows @param {Record<string, any>} stored
 */
function changedInfos(rows, stored) {
  const typed = new Map();
  for (const row of rows.filter((each) => each.name.trim() || each.text)) {
    const name = row.name.trim();
    if (!name || typed.has(name)) throw new Problem(0, { field: "infos", detail: t("Give each info a name of its own.") });
    typed.set(name, valueOf(row));
  }
  const before = new Map(Object.entries(stored));
  const names = [...new Set([...before.keys(), ...typed.keys()])].filter((name) => !same(typed.get(name), before.get(name)));
  return Object.fromEntries(names.map((name) => [name, typed.get(name) ?? null]));
}

/**
 * Returns the values of the form. The infos carry their stored version, so that only the user's changes are sent.
 * @param {Entity | null} entity @returns {Record<string, any>}
 */
function toForm(entity) {
  const stored = entity?.infos ?? {};
  const rows = Object.entries(stored).map(([name, was]) => ({ name, text: written(was), was }));
  return { ...Object.fromEntries(NAMED.map((fact) => [fact, (entity && ownOf(entity, fact)) ?? null])), infos: { rows, stored } };
}

/**
 * Opens the form for an entity, or for a new one.
 * @param {Entity | null} entity @param {() => void} after
 */
export function edit(entity, after) {
  const body = operation(entity ? "PATCH" : "POST", entity ? ONE : PATH)?.body ?? {};
  const names = entity ? NAMED : ["component", "resource", ...NAMED];
  const infos = { title: "Infos", description: t("Events and rules do not overwrite a value that you change. Remove it to let them set it again."), "x-control": Infos };
  const schema = { ...body, properties: { ...Object.fromEntries(names.map((name) => [name, body.properties[name]])), infos } };
  const edited = entity ? new EditedItem(placeOf(ONE, entity._id), entity, toForm) : undefined;
  const save = async (/** @type {Record<string, any>} */ typed) => {
    const stored = edited?.formValues ?? {};
    const facts = names.map((name) => [name, typed[name] ?? null]).filter(([name, value]) => !same(value, stored[name] ?? null));
    const sent = { ...Object.fromEntries(facts), infos: changedInfos(typed.infos.rows, typed.infos.stored) };
    const { data } = await (edited ? edited.save(sent, "PATCH") : post(PATH, sent));
    say({ text: t("{id} saved", { id: nameOf(data[0]._id) }) });
    if (!entity) change({ item: data[0]._id });
    after();
  };
  ask(entity ? `${t("Edit")}: ${nameOf(entity._id)}` : t("New host or service"), schema, save, { edited, value: toForm(null), button: t("Save") });
}

/** @param {{input: {value: string}, change: (given: string) => void}} props the draft is JSON, as `toForm` shapes it */
function Infos({ input, change: setDraft }) {
  /** @type {{rows: Row[], stored: Record<string, any>}} */
  const { rows, stored } = JSON.parse(input.value);
  const put = (/** @type {number} */ place, /** @type {Row[]} */ ...those) => setDraft(JSON.stringify({ rows: [...rows.slice(0, place), ...those, ...rows.slice(place + 1)], stored }));
  // The last row is always empty: typing in it adds an info.
  return html`<div class="field" role="group" aria-label=${t("Infos")}>
    ${[...rows, { name: "", text: "" }].map((row, place) => html`<div class="info" key=${place}>
      <input aria-label=${t("Name of the info")} placeholder=${t("Name")} value=${row.name} onInput=${(/** @type {any} */ event) => put(place, { ...row, name: event.currentTarget.value })} />
      <input aria-label=${t("Value of {name}", { name: row.name })} placeholder=${t("Value")} value=${row.text} onInput=${(/** @type {any} */ event) => put(place, { ...row, text: event.currentTarget.value })} />
      ${place < rows.length && html`<button type="button" class="quiet" aria-label=${t("Remove {name}", { name: row.name })} onClick=${() => put(place)}>✕</button>`}</div>`)}
  </div>`;
}
