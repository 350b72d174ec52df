/** Alarm counts by state, without the alarms that do not count for now. They update at once, even while new rows are held back. */
import { html, useMemo } from "../base/html.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { State, STATES } from "../ui/format.js";
import { Counter } from "./causes/parts.js";
import { counted } from "./facets.js";
import { isHeld } from "./fields.js";

const SHOWN = [2, 1, 3];

/** @param {{list: import("./model/alarm_list.js").AlarmList, filter: Record<string, string>, change: (filter: Record<string, string>) => void}} props */
export function Summary({ list, filter, change }) {
  const rows = useStore(list.tally);
  const counts = useMemo(() => new Map(counted((rows ?? []).filter((row) => !isHeld(row)), "state")), [rows]);
  const planned = useMemo(() => rows?.filter((row) => row.open && row.maintenance).length ?? 0, [rows]);
  const isAsked = filter.maintenance === "true";
  const shown = (/** @type {number} */ state) => (rows ? number(counts.get(String(state)) ?? 0) : "…");
  const press = (/** @type {string} */ state) => change({ ...filter, state: filter.state === state ? "" : state });
  return html`<div class="summary" role="group" aria-label=${t("States")}>${SHOWN.map((state) => html`<button class=${STATES[state]}
    aria-pressed=${filter.state === String(state)} onClick=${() => press(String(state))}><b>${shown(state)}</b> <${State} state=${state} /></button>`)}
    ${(planned > 0 || isAsked) && html`<button class="planned" aria-pressed=${isAsked} onClick=${() => change({ ...filter, maintenance: isAsked ? "" : "true" })}>
      <b>${rows ? number(planned) : "…"}</b> ${t("in maintenance")}</button>`}
    <${Counter} list=${list} /></div>`;
}
