/** Groups of the alarm list: their order, their headings, and the choice of the field. */
import { displayName } from "../base/directory.js";
import { html } from "../base/html.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { RANK, State } from "../ui/format.js";
import { stateOf } from "./causes/folding.js";
import { infosOf, isHeld, isUnhandled, reader, shownState, titleOf } from "./fields.js";

/** @typedef {import("./list.js").Row} Row */
/**
 * The heading of the alarms that have a `value`. `state` is the worst of those that count.
 * @typedef {{value: string, ids: string[], state: number, unhandled: number}} Group
 */
/** @typedef {Row | Group} Line */

const FIELDS = ["team", "owner", "assignee", "parent", "component", "resource", "tag", "connector_name"];
const { compare } = new Intl.Collator(undefined, { numeric: true });

/** @param {Line} line @returns {line is Row} */
export const isRow = (line) => "_id" in line;

/**
 * Returns what names the group of an alarm. One with several values has one row, in the group of all of them.
 * @param {string} by @returns {(alarm: Row) => string}
 */
export function grouper(by) {
  const read = reader(by);
  return (alarm) => [...read(alarm)].sort().join(", ");
}

/**
 * Returns rows group by group, each in the order that they had; those without a value come last.
 * @param {Row[]} rows @param {Map<string, string>} places the group of each, by id
 */
export function inGroups(rows, places) {
  /** @type {Map<string, Row[]>} */
  const groups = new Map();
  for (const row of rows) {
    const value = places.get(row._id) ?? "";
    if (!groups.get(value)?.push(row)) groups.set(value, [row]);
  }
  return [...groups].sort(([one], [other]) => Number(!one) - Number(!other) || compare(one, other)).flatMap(([, own]) => own);
}

/**
 * Returns what is shown of rows that are in groups: each heading, and the rows of the open ones.
 * @param {Row[]} rows @param {import("./list.js").AlarmList} list
 */
export function linesOf(rows, { places, gone, closed, folds }) {
  /** @type {Line[]} */
  const lines = [];
  /** @type {Group | undefined} */
  let group;
  for (const row of rows) {
    const value = places.get(row._id) ?? "";
    if (group?.value !== value) lines.push((group = { value, ids: [], state: 0, unhandled: 0 }));
    if (!closed.has(value)) lines.push(row);
    if (gone.has(row._id)) continue;
    group.ids.push(row._id);
    group.unhandled += Number(isUnhandled(row));
    const state = folds ? stateOf(row) : shownState(row);
    if (!isHeld(row) && (RANK[state] ?? 0) > (RANK[group.state] ?? 0)) group.state = state;
  }
  return lines;
}

/**
 * @param {{group: Group, place: number, top: number, list: import("./list.js").AlarmList,
 *   selection: import("./model/selection.js").Selection}} props
 */
export function Heading({ group, place, top, list, selection }) {
  const { value, ids, state, unhandled } = group;
  const name = displayName(list.by, value) || t("{field}: none", { field: titleOf(list.by) });
  return html`<div class="heading" role="row" aria-rowindex=${place + 2} style=${{ transform: `translateY(${top}px)` }}>
    <span role="gridcell">
      <button class="fold" aria-expanded=${!list.closed.has(value)} onClick=${() => list.fold([value])}><b>${name}</b> <small>${number(ids.length)}</small></button>
      ${state > 0 && html`<${State} state=${state} />`}
      ${unhandled > 0 && html`<span class="said">${t("Unhandled: {count}", { count: number(unhandled) })}</span>`}
      <button class="quiet" aria-label=${t("Select the alarms of {name}", { name })} onClick=${() => selection.add(ids)}>${t("Select")}</button>
    </span>
  </div>`;
}

/** @param {{list: import("./list.js").AlarmList}} props */
export function GroupBy({ list }) {
  const { by = "" } = useStore(route);
  const infos = infosOf(useStore(list.tally));
  return html`<label>${t("Group by")} <select value=${by} onChange=${(/** @type {any} */ event) => change({ by: event.currentTarget.value })}>
    <option value="">${t("No groups")}</option>
    ${[...new Set([...FIELDS, ...infos, by])].filter(Boolean).map((name) => html`<option key=${name} value=${name}>${titleOf(name)}</option>`)}
  </select></label>`;
}
