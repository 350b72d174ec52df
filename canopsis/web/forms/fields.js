/** Form fields with their help texts and errors. */
import { html, useId, useLayoutEffect, useRef } from "../base/html.js";
import { t, title } from "../base/text.js";
import { Conditions } from "./conditions.js";
import { Control, worded } from "./control.js";
import { askedOf, draftsOf, variantOf } from "./draft.js";
import { Days, Repeat } from "./schedule.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Drafts} Drafts */
/** @typedef {{field: string, message: string}} Wrong `field` is a path within what it is given to */
/** @typedef {{type: string, fields: Drafts}} Item */

/** Kinds of fields that are several controls. */
const GROUPS = ["chips", "ticks", "conditions", "list", "part", "days"];

/**
 * @param {{schema: Schema, drafts: Drafts, change: (drafts: Drafts) => void, wrong: Wrong | null, first?: boolean, generation?: number}} props
 *   the `first` field is ready to be typed in; a new `generation` resets the state that controls keep themselves
 */
export function Fields({ schema, drafts, change, wrong, first = false, generation = 0 }) {
  const asked = askedOf(schema, drafts);
  const owner = wrong && ownerOf(schema, drafts, wrong.field);
  const field = (/** @type {[string, Schema]} */ [name, each], place = -1) => {
    const shown = each["x-name"] ?? name;
    return html`<${Field} key=${`${name} ${generation}`} name=${shown} schema=${each} draft=${drafts[name]} beside=${drafts} first=${first && place === 0}
      required=${schema.required?.includes(name) ?? false} wrong=${wrong && owner && owner.name === shown ? { ...wrong, field: owner.rest } : null}
      change=${(/** @type {Draft} */ draft) => change({ ...drafts, [name]: draft })} />`;
  };
  // A field names its fold, or is in that of the form.
  const foldOf = (/** @type {[string, Schema]} */ [, each]) => (each["x-folded"] === true ? schema["x-fold"] : each["x-folded"]);
  const folded = (/** @type {{title: string, shownWith: string[]}} */ fold) => {
    const own = asked.filter((each) => foldOf(each) === fold);
    return html`<${Folded} key=${fold.title} title=${fold.title} isUsed=${fold.shownWith.some((name) => drafts[name]?.given)}
      isWrong=${own.some(([name, each]) => (each["x-name"] ?? name) === owner?.name)}>${own.map((each) => field(each))}<//>`;
  };
  return html`${asked.filter(([, each]) => !each["x-folded"]).map(field)}
    ${[...new Set(asked.map(foldOf))].filter(Boolean).map(folded)}
    ${wrong && !owner && html`<p class="error" role="alert">${wrong.message}</p>`}`;
}

/**
 * Fields that few people need. They unfold when they are in use or wrong, and never fold by themselves.
 * @param {{title: string, isUsed: boolean, isWrong: boolean, children: any}} props
 */
function Folded({ title: name, isUsed, isWrong, children }) {
  const box = useRef(/** @type {any} */ (null));
  useLayoutEffect(() => {
    if (isUsed || isWrong) box.current.open = true;
  }, [isUsed, isWrong]);
  return html`<details class="folded" ref=${box}><summary>${t(name)}</summary>${children}</details>`;
}

/**
 * Returns which field of a form a path speaks of, and the path within it.
 * @param {Schema} schema @param {Drafts} drafts @param {string} path
 */
export function ownerOf(schema, drafts, path) {
  const names = askedOf(schema, drafts).map(([name, each]) => each["x-name"] ?? name);
  const found = names.map((name) => ({ name, match: new RegExp(`(?:^|\\W)${name}(?=\\W|$)`).exec(path) })).filter((each) => each.match);
  const [first] = found.sort((one, other) => (one.match?.index ?? 0) - (other.match?.index ?? 0));
  return first && { name: first.name, rest: path.slice((first.match?.index ?? 0) + (first.match?.[0].length ?? 0)) };
}

/** @param {{name: string, schema: Schema, draft: Draft, beside: Drafts, first: boolean, required: boolean, wrong: Wrong | null, change: (draft: Draft) => void}} props */
function Field({ name, schema, draft, beside, first, required, wrong, change }) {
  const id = useId();
  const { kind, given } = draft;
  const isGroup = GROUPS.includes(kind);
  const set = (/** @type {any} */ found) => change({ kind, given: found, emptyIsSent: draft.emptyIsSent });
  // What is wrong inside is told there.
  const isInside = Boolean(wrong?.field) && (kind === "part" || kind === "list");
  return html`<div class="field ${kind}" role=${isGroup ? "group" : undefined} aria-labelledby=${isGroup ? `${id}-label` : undefined}>
    <${isGroup ? "span" : "label"} class="label" id="${id}-label" for=${isGroup ? undefined : id}>${schema.title && !schema.properties ? t(schema.title) : title(name)}${required ? " *" : ""}<//>
    <small id="${id}-help">${wrong && !isInside && html`<span class="error" role="alert">${wrong.message}</span>`} ${schema.description ? t(schema.description) : ""} ${kind === "source" ? t("YAML or JSON.") : ""}</small>
    ${kind === "part" ? html`<${Fields} schema=${schema} drafts=${given} change=${set} wrong=${wrong} />`
      : kind === "list" ? html`<${Items} schema=${schema} items=${given} change=${set} wrong=${wrong} />`
        : kind === "repeat" ? html`<${Repeat} id=${id} given=${given} start=${beside.start?.given ?? ""} change=${set} />`
        : kind === "days" ? html`<${Days} given=${given} change=${set} />`
        : schema["x-fields"] ? html`<${Conditions} schema=${schema} draft=${draft} change=${change} first=${first} id=${id} wrong=${Boolean(wrong)} />`
          : html`<${Control} id=${id} name=${name} kind=${kind} schema=${schema} given=${given} change=${set} first=${first} wrong=${Boolean(wrong)} />`}
  </div>`;
}

/**
 * A list of items, such as a rule's actions, each with the fields of its type; `x-item` names those of a list without types.
 * @param {{schema: Schema, items: Item[], change: (items: Item[]) => void, wrong: Wrong | null}} props
 */
function Items({ schema, items, change, wrong }) {
  const named = schema["x-item"];
  const types = Object.keys(schema.items.discriminator?.mapping ?? {});
  const [, at, field = ""] = /^\[(\d+)\]\.?(.*)/.exec(wrong?.field ?? "") ?? [];
  const made = (/** @type {string} */ type) => ({ type, fields: draftsOf(variantOf(schema, type)) });
  const set = (/** @type {number} */ place, /** @type {Item[]} */ ...those) => change([...items.slice(0, place), ...those, ...items.slice(place + 1)]);
  return html`${items.map((item, place) => html`<section class="item" key=${place}>
      <header>${named ? html`<b>${t(named.title, { number: place + 1 })}</b>` : html`<select aria-label=${t("Type")} value=${item.type} onInput=${(/** @type {any} */ event) => set(place, made(event.currentTarget.value))}>
        ${types.map((each) => html`<option value=${each}>${worded("type", each)}</option>`)}</select>`}
        ${named?.isOrdered && place > 0 && html`<button type="button" class="quiet" aria-label=${t("Move up")} onClick=${() => change([...items.slice(0, place - 1), item, items[place - 1], ...items.slice(place + 1)])}>↑</button>`}
        <button type="button" class="quiet" aria-label=${t("Remove")} onClick=${() => set(place)}>✕</button></header>
      <${Fields} key=${item.type} schema=${variantOf(schema, item.type)} drafts=${item.fields} wrong=${wrong && at === String(place) ? { ...wrong, field } : null}
        change=${(/** @type {Item["fields"]} */ fields) => set(place, { ...item, fields })} />
    </section>`)}
    <div class="more"><button type="button" onClick=${() => change([...items, made(types[0] ?? "")])}>${t(named?.label ?? "Add")}</button></div>`;
}
