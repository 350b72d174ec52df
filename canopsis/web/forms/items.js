/** A list of items, such as a rule's actions, each with the fields of its type; `x-item` names those of a list without types. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { worded } from "./control.js";
import { draftsOf, variantOf } from "./draft.js";
import { Fields } from "./fields.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {{type: string, fields: import("./draft.js").Drafts}} Item */

/** @param {{schema: Schema, items: Item[], change: (items: Item[]) => void, wrong: import("./fields.js").Wrong | null}} props */
export function Items({ schema, items, change, wrong }) {
  const named = schema["x-item"];
  const types = Object.keys(schema.items.discriminator?.mapping ?? {});
  const [, at, field = ""] = /^\[(\d+)\]\.?(.*)/.exec(wrong?.field ?? "") ?? [];
  const made = (/** @type {string} */ type) => ({ type, fields: draftsOf(variantOf(schema, type)) });
  const set = (/** @type {number} */ place, /** @type {Item[]} */ ...those) => change([...items.slice(0, place), ...those, ...items.slice(place + 1)]);
  return html`${items.map((item, place) => html`<section class="item" key=${place}>
      <header>${named ? html`<b>${t(named.title, { number: place + 1 })}</b>` : html`<select aria-label=${t("Type")} value=${item.type} onInput=${(/** @type {any} */ event) => set(place, made(event.currentTarget.value))}>
        ${types.map((each) => html`<option value=${each}>${worded("type", each)}</option>`)}</select>`}
        <button type="button" class="quiet" aria-label=${t("Remove")} onClick=${() => set(place)}>✕</button></header>
      <${Fields} key=${item.type} schema=${variantOf(schema, item.type)} drafts=${item.fields} wrong=${wrong && at === String(place) ? { ...wrong, field } : null}
        change=${(/** @type {Item["fields"]} */ fields) => set(place, { ...item, fields })} />
    </section>`)}
    <div class="more"><button type="button" onClick=${() => change([...items, made(types[0] ?? "")])}>${t(named?.label ?? "Add")}</button></div>`;
}
