/** The form for the facts of an entity. */
import { call, Problem } from "../base/api.js";
import { operation, placeOf } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { change } from "../base/route.js";
import { t } from "../base/text.js";
import { draftsOf, valuesOf } from "../forms/draft.js";
import { Fields } from "../forms/fields.js";
import { same } from "../forms/value.js";
import { open } from "../ui/dialog.js";
import { say } from "../ui/toast.js";
import { NAMED, nameOf, ONE, ownOf, PATH } from "./facts.js";

/** @typedef {import("./facts.js").Entity} Entity */
/** @typedef {{name: string, text: string, was?: any}} Row an info as it is typed; `was` is its stored value */

/**
 * Opens the form for an entity, or for a new one.
 * @param {Entity | null} entity @param {string} etag @param {() => void} after
 */
export const edit = (entity, etag, after) =>
  open(entity ? `${t("Edit")}: ${nameOf(entity._id)}` : t("New host or service"), (close) => html`<${EntityForm} entity=${entity} etag=${etag} after=${after} close=${close} />`);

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
  const names = [...new Set([...before.keys(), ...typed.keys()])].filter((name) => typed.get(name) !== before.get(name));
  return Object.fromEntries(names.map((name) => [name, typed.get(name) ?? null]));
}

/** @param {{entity: Entity | null, etag: string, after: () => void, close: () => void}} props */
function EntityForm({ entity, etag, after, close }) {
  const body = operation(entity ? "PATCH" : "POST", entity ? ONE : PATH)?.body ?? {};
  const names = entity ? NAMED : ["component", "resource", ...NAMED];
  const schema = { ...body, properties: Object.fromEntries(names.map((name) => [name, body.properties[name]])) };
  const stored = Object.fromEntries(NAMED.map((fact) => [fact, (entity && ownOf(entity, fact)) ?? null]));
  const [drafts, setDrafts] = useState(() => draftsOf(schema, stored));
  const [rows, setRows] = useState(() => /** @type {Row[]} */ (Object.entries(entity?.infos ?? {}).map(([name, was]) => ({ name, text: written(was), was }))));
  const [wrong, setWrong] = useState(/** @type {Problem | null} */ (null));
  const [busy, setBusy] = useState(false);

  const save = async () => {
    const typed = valuesOf(schema, drafts);
    const facts = names.map((name) => [name, typed[name] ?? null]).filter(([name, value]) => !same(value, stored[name] ?? null));
    const sent = { ...Object.fromEntries(facts), infos: changedInfos(rows, entity?.infos ?? {}) };
    const { data } = await (entity ? call("PATCH", placeOf(ONE, entity._id), { body: sent, headers: { "If-Match": etag } }) : call("POST", PATH, { body: sent }));
    say({ text: t("{id} saved", { id: nameOf(data[0]._id) }) });
    if (!entity) change({ item: data[0]._id });
    after();
    close();
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    setBusy(true);
    save().catch(setWrong).finally(() => setBusy(false));
  };
  const isOfInfos = wrong?.field?.startsWith("infos");
  return html`<form onSubmit=${submit} novalidate>
    <${Fields} schema=${schema} drafts=${drafts} change=${setDrafts} first=${true} wrong=${wrong && !isOfInfos ? { field: wrong.field ?? "", message: wrong.message } : null} />
    <${Infos} rows=${rows} change=${setRows} error=${isOfInfos ? wrong?.message : ""} />
    <footer><button type="button" class="quiet" onClick=${close}>${t("Cancel")}</button><button class="main" disabled=${busy}>${t("Save")}</button></footer>
  </form>`;
}

/** @param {{rows: Row[], change: (rows: Row[]) => void, error?: string}} props */
function Infos({ rows, change: set, error }) {
  const put = (/** @type {number} */ place, /** @type {Row[]} */ ...those) => set([...rows.slice(0, place), ...those, ...rows.slice(place + 1)]);
  // The last row is always empty: typing in it adds an info.
  return html`<div class="field" role="group" aria-label=${t("Infos")}><span class="label">${t("Infos")}</span>
    <small>${error && html`<span class="error" role="alert">${error}</span>`} ${t("Events and rules do not overwrite a value that you change. Remove it to let them set it again.")}</small>
    ${[...rows, { name: "", text: "" }].map((row, place) => html`<div class="info" key=${place}>
      <input aria-label=${t("Name of the info")} placeholder=${t("Name")} value=${row.name} onInput=${(/** @type {any} */ event) => put(place, { ...row, name: event.currentTarget.value })} />
      <input aria-label=${t("Value of {name}", { name: row.name })} placeholder=${t("Value")} value=${row.text} onInput=${(/** @type {any} */ event) => put(place, { ...row, text: event.currentTarget.value })} />
      ${place < rows.length && html`<button type="button" class="quiet" aria-label=${t("Remove {name}", { name: row.name })} onClick=${() => put(place)}>✕</button>`}</div>`)}
  </div>`;
}
