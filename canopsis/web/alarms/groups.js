/** Groups of the alarm list: their headings, and the choice of the field. */
import { displayName } from "../base/directory.js";
import { html } from "../base/html.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { State } from "../ui/format.js";
import { infosOf, titleOf } from "./fields.js";

const FIELDS = ["team", "owner", "assignee", "parent", "component", "resource", "tag", "connector_name"];

/**
 * @param {{group: import("./model/field_groups.js").Group, place: number, top: number, list: import("./model/alarm_list.js").AlarmList,
 *   selection: import("./model/selection.js").Selection}} props
 */
export function Heading({ group, place, top, list, selection }) {
  const { value, ids, state, unhandled } = group;
  const name = displayName(list.options.groupBy, value) || t("{field}: none", { field: titleOf(list.options.groupBy) });
  return html`<div class="heading" role="row" aria-rowindex=${place + 2} style=${{ transform: `translateY(${top}px)` }}>
    <span role="gridcell">
      <button class="fold" aria-expanded=${!list.groups?.closed.has(value)} onClick=${() => list.toggleGroups([value])}><b>${name}</b> <small>${number(ids.length)}</small></button>
      ${state > 0 && html`<${State} state=${state} />`}
      ${unhandled > 0 && html`<span class="said">${t("Unhandled: {count}", { count: number(unhandled) })}</span>`}
      <button class="quiet" aria-label=${t("Select the alarms of {name}", { name })} onClick=${() => selection.add(ids)}>${t("Select")}</button>
    </span>
  </div>`;
}

/** @param {{list: import("./model/alarm_list.js").AlarmList}} props */
export function GroupBy({ list }) {
  const { by = "" } = useStore(route);
  const infos = infosOf(useStore(list.tally));
  return html`<label>${t("Group by")} <select value=${by} onChange=${(/** @type {any} */ event) => change({ by: event.currentTarget.value })}>
    <option value="">${t("No groups")}</option>
    ${[...new Set([...FIELDS, ...infos, by])].filter(Boolean).map((name) => html`<option key=${name} value=${name}>${titleOf(name)}</option>`)}
  </select></label>`;
}
