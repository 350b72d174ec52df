/** The rows of the list. Only visible rows are rendered. */
import { html, useEffect, useLayoutEffect, useRef, useState } from "../base/html.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { STATES } from "../ui/format.js";
import { causeOf, newBehind, stateOf } from "./causes/folding.js";
import { InRow } from "./causes/parts.js";
import { TitleCell, titleColumns } from "./causes/title.js";
import { asItFailed, headOf } from "./columns.js";
import { isHeld } from "./fields.js";
import { Heading } from "./groups.js";
import { Edge, layoutOf } from "./layout.js";
import { isRow } from "./model/field_groups.js";
import { UnnotifiedTag } from "./unnotified.js";

/** @typedef {import("./columns.js").Column} Column */
/** @typedef {import("./model/alarm_set.js").Row} Row */

/** Rows beyond the edges that are there before they are seen. */
const SPARE = 6;
const MINUTE = 30_000;

/** @param {{list: import("./model/alarm_list.js").AlarmList, selection: import("./model/selection.js").Selection, columns: Column[], sort: string, dense: boolean}} props */
export function Rows({ list, selection, columns, sort, dense }) {
  useStore(list);
  const rows = list.lines;
  const chosen = useStore(selection);
  const box = useRef(/** @type {any} */ (null));
  const [view, setView] = useState({ top: 0, height: 900, row: 32 });
  const [, tick] = useState(0);

  useEffect(() => {
    const timer = setInterval(() => tick((count) => count + 1), MINUTE);
    return () => clearInterval(timer);
  }, []);
  useLayoutEffect(() => {
    const measure = () => setView(measured(box.current));
    const watcher = new ResizeObserver(measure);
    watcher.observe(box.current);
    measure();
    addEventListener("scroll", measure);
    return () => (watcher.disconnect(), removeEventListener("scroll", measure));
  }, [dense]);
  useLayoutEffect(() => reveal(box.current, selection.cursorLine, view.row), [selection.cursor]);

  const first = Math.max(0, Math.floor(view.top / view.row) - SPARE);
  const last = Math.min(rows.length, Math.ceil((view.top + view.height) / view.row) + SPARE);
  return html`<div class="rows ${dense ? "dense" : ""}" role="grid" tabindex="0" aria-label=${t("Alarms")} aria-multiselectable="true"
      aria-rowcount=${rows.length + 1} aria-activedescendant=${selection.cursorLine >= first && selection.cursorLine < last ? `row-${selection.cursor}` : undefined}
      ref=${box} style=${{ "--layout": layoutOf(columns) }} onScroll=${() => setView(measured(box.current))}
      onPointerMove=${() => list.holds.add("pointer")} onPointerDown=${() => list.holds.add("pointer")} onPointerLeave=${(/** @type {PointerEvent} */ event) => event.pointerType === "touch" || list.holds.release("pointer")}>
    <${Head} columns=${columns} sort=${sort} />
    <div class="sizer" role="rowgroup" style=${{ height: `${rows.length * view.row}px` }}>
      ${rows.slice(first, last).map((line, at) => isRow(line) ? html`<${Line} key=${line._id} alarm=${line} place=${first + at} top=${(first + at) * view.row} columns=${columns}
        chosen=${chosen.has(line._id)} at=${selection.cursor === line._id} gone=${list.hasLeft(line)} list=${list} selection=${selection} />`
        : html`<${Heading} key=${`group ${line.value}`} group=${line} place=${first + at} top=${(first + at) * view.row} list=${list} selection=${selection} />`)}
    </div>
  </div>`;
}

/** @param {HTMLElement} box */
function measured(box) {
  const row = parseFloat(getComputedStyle(box).getPropertyValue("--row")) || 32;
  // On a phone the box has its full height, and the page scrolls.
  const aboveScreen = Math.max(0, -box.getBoundingClientRect().top);
  return { top: box.scrollTop + aboveScreen, height: Math.min(box.clientHeight, innerHeight), row };
}

/**
 * Scrolls as far as it takes to show a row.
 * @param {HTMLElement} box @param {number} place @param {number} row
 */
function reveal(box, place, row) {
  if (place < 0) return;
  const head = /** @type {HTMLElement} */ (box.firstElementChild).offsetHeight;
  const [top, bottom] = [place * row, (place + 1) * row + head - box.clientHeight];
  if (box.scrollTop > top) box.scrollTop = top;
  else if (box.scrollTop < bottom) box.scrollTop = bottom;
  const onScreen = box.getBoundingClientRect().top + head + top - box.scrollTop;
  scrollBy(0, Math.min(0, onScreen) + Math.max(0, onScreen + row - innerHeight));
}

/** @param {{columns: Column[], sort: string}} props */
function Head({ columns, sort }) {
  const keys = sort.split(",").filter(Boolean);
  const press = (/** @type {string} */ name, /** @type {MouseEvent} */ event) => {
    const next = keys.includes(`-${name}`) ? name : `-${name}`;
    const others = event.shiftKey ? keys.filter((each) => each.replace("-", "") !== name).slice(0, 1) : [];
    change({ sort: [...others, next].join(",") });
  };
  const direction = (/** @type {string} */ name) => (keys.includes(name) ? "ascending" : keys.includes(`-${name}`) ? "descending" : "none");
  return html`<div class="head" role="row" aria-rowindex="1">
    <span role="columnheader"><span class="hidden">${t("Selected")}</span></span>
    ${columns.map((each) => html`<span role="columnheader" data-column=${each.name} aria-sort=${each.sorts ? direction(each.name) : undefined}>
      ${each.sorts ? html`<button tabindex="-1" onClick=${(/** @type {MouseEvent} */ event) => press(each.name, event)}>${headOf(each)}</button>` : headOf(each)}
      <${Edge} columns=${columns} name=${each.name} /></span>`)}
  </div>`;
}

/**
 * @param {{alarm: Row, place: number, top: number, columns: Column[], chosen: boolean, at: boolean, gone: boolean,
 *   list: import("./model/alarm_list.js").AlarmList, selection: import("./model/selection.js").Selection}} props
 */
function Line({ alarm, place, top, columns, chosen, at, gone, list, selection }) {
  const shown = !alarm.open ? asItFailed(alarm) : list.options.isFolded && alarm.followers ? { ...alarm, state: stateOf(alarm) } : alarm;
  const isHandled = (alarm.ack || alarm.snooze || alarm.cancel || isHeld(alarm) || !alarm.open) && !newBehind(alarm, list.problems.followers.get(alarm._id));
  const isInside = list.visibleFollowersOf(causeOf(alarm)).includes(alarm);
  const roomy = columns.find((each) => each.name === "output") ?? columns.at(-1);
  const group = (alarm.cause || alarm.followers) && html`<${InRow} alarm=${alarm} list=${list} isInside=${isInside} />`;
  const tags = html`<${UnnotifiedTag} alarm=${alarm} />${group}`;
  const spanned = list.options.isFolded && alarm.open && alarm.followers?.title ? titleColumns(columns) : [];
  const cellOf = (/** @type {Column} */ column) => {
    if (column === spanned[0]) return html`<${TitleCell} alarm=${alarm} columns=${spanned} tags=${spanned.some((each) => each === roomy) && tags} />`;
    return !spanned.includes(column) && html`<span role="gridcell" data-column=${column.name}>${column === roomy && tags}${column.cell(shown)}</span>`;
  };
  const names = [STATES[shown.state], isInside && "inside", chosen && "chosen", at && "at", gone && "gone", isHandled && "handled"];
  const press = (/** @type {MouseEvent} */ event) => {
    if (event.shiftKey) return selection.extendTo(alarm._id);
    if (event.ctrlKey || event.metaKey || /** @type {HTMLElement} */ (event.target).closest(".pick")) return selection.toggle(alarm._id);
    selection.moveCursor(alarm._id);
    return change({ item: alarm._id }, { replace: Boolean(route.value.item) });
  };
  return html`<div id="row-${alarm._id}" class="row ${names.filter(Boolean).join(" ")}" role="row" aria-rowindex=${place + 2} aria-selected=${chosen}
      style=${{ transform: `translateY(${top}px)` }} onClick=${press}>
    <span role="gridcell" class="pick"><i></i></span>
    ${columns.map(cellOf)}
  </div>`;
}
