/** Choose, reorder and resize columns, from the menu or by dragging a header's edge. */
import { html } from "../base/html.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { chosen, COLUMNS, headOf, ofInfo, written } from "./columns.js";
import { infosOf } from "./fields.js";

/** @typedef {import("./columns.js").Column} Column */

const LEAST = 3;
const STEP = 3;

/**
 * Returns the widths of columns as a style sheet writes them.
 * @param {Column[]} columns
 */
export const layoutOf = (columns) => ["2em", ...columns.map((each) => (each.letters ? `${each.letters}em` : each.width))].join(" ");

/** @param {Column[]} columns */
const keep = (columns) => change({ columns: written(columns) }, { replace: true });

/**
 * Returns `columns`, one of them with another width.
 * @param {Column[]} columns @param {string} name @param {number} letters
 */
const widened = (columns, name, letters) =>
  columns.map((each) => (each.name === name ? { ...each, letters: Math.max(LEAST, Math.round(letters)) } : each));

/**
 * The edge of a column's head, to be pulled.
 * @param {{columns: Column[], name: string}} props
 */
export function Edge({ columns, name }) {
  const pull = (/** @type {any} */ event) => {
    const edge = event.currentTarget;
    const [head, box] = [edge.parentElement, edge.closest(".rows")];
    const size = parseFloat(getComputedStyle(head).fontSize);
    const pulled = (/** @type {PointerEvent} */ moved) => widened(columns, name, (moved.clientX - head.getBoundingClientRect().left) / size);
    edge.setPointerCapture(event.pointerId);
    edge.onpointermove = (/** @type {PointerEvent} */ moved) => box.style.setProperty("--layout", layoutOf(pulled(moved)));
    edge.onpointerup = (/** @type {PointerEvent} */ moved) => {
      edge.onpointermove = edge.onpointerup = null;
      keep(pulled(moved));
    };
  };
  return html`<i class="edge" onPointerDown=${pull}></i>`;
}

/**
 * The same for those who pull nothing.
 * @param {{list: import("./model/alarm_list.js").AlarmList}} props
 */
export function Columns({ list }) {
  const infos = infosOf(useStore(list.tally)).map(ofInfo);
  const columns = chosen(useStore(route).columns);
  const others = [...COLUMNS, ...infos].filter((each) => !columns.some(({ name }) => name === each.name));
  const widen = (/** @type {Column} */ each, /** @type {number} */ by) => {
    const cell = document.querySelector(`.head [data-column="${CSS.escape(each.name)}"]`);
    const letters = cell ? cell.clientWidth / parseFloat(getComputedStyle(cell).fontSize) : STEP;
    keep(widened(columns, each.name, letters + by));
  };
  const forward = (/** @type {number} */ place) => {
    const next = [...columns];
    next.splice(place - 1, 0, ...next.splice(place, 1));
    keep(next);
  };
  const button = (/** @type {string} */ sign, /** @type {string} */ name, /** @type {() => void} */ press) =>
    html`<button class="quiet" aria-label=${name} title=${name} onClick=${press}>${sign}</button>`;
  return html`<fieldset><legend>${t("Columns")}</legend>
    ${columns.map((each, place) => html`<div class="line" key=${each.name}>
      <label><input type="checkbox" checked=${true} onChange=${() => keep(columns.filter((other) => other !== each))} /> ${headOf(each)}</label>
      ${place > 0 && button("↑", t("{column}: move up", { column: headOf(each) }), () => forward(place))}
      ${button("−", t("{column}: narrower", { column: headOf(each) }), () => widen(each, -STEP))}
      ${button("+", t("{column}: wider", { column: headOf(each) }), () => widen(each, STEP))}</div>`)}
    ${others.map((each) => html`<label key=${each.name}><input type="checkbox" checked=${false} onChange=${() => keep([...columns, each])} /> ${headOf(each)}</label>`)}
  </fieldset>`;
}
