/** The layers of a rota and the schedule that results from them, for one week in the reader's zone. */
import { get } from "../base/api.js";
import { format, inWords } from "../base/days.js";
import { placeOf } from "../base/document.js";
import { hoursInWords, minutesAheadOf } from "../base/hours.js";
import { html, useState } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { t } from "../base/text.js";
import { colourOf, shiftName } from "./bars.js";
import { ROTA } from "./forms.js";

/** @typedef {import("../base/days.js").Day} Day */
/** @typedef {import("./rota.js").Shift} Shift */
/** @typedef {{start: number, stop: number}} Span */
/** @typedef {{name: string, inactive: boolean}} Member */
/** @typedef {{name: string, timezone: string, hours: string[], shadow: boolean, members: Member[], turns: (Span & {name: string})[]}} Layer */

/** @param {{rota: string, weeks: Day[][], shifts: Shift[], revision: number}} props `shifts` has the result in all `weeks` */
export function Layers({ rota, weeks, shifts, revision }) {
  const [weekIndex, setWeekIndex] = useState(0);
  const days = weeks[weekIndex];
  const week = { start: days[0].start, stop: days[days.length - 1].stop };
  // A week in which the clocks go back is longer than seven days.
  const range = { from: week.start, days: days.length + 1 };
  const { value: page } = useLoaded((signal) => get(`${placeOf(ROTA, rota)}/layers`, range, signal), [rota, range], { revision });
  /** @type {Layer[]} */
  const layers = page?.data ?? [];
  if (page && !layers.length) return "";

  const layerRow = (/** @type {Layer} */ layer, /** @type {number} */ index) => {
    const turns = layer.turns.map((turn) => ({ ...turn, names: [turn.name], shadow_names: [], reason: "turn" }));
    return html`<li><div><b>${layer.name || t("Layer {number}", { number: index + 1 })}</b>
        ${layer.shadow && html` <span class="tag">${t("Shadow")}</span>`}
        <small>${layer.members.map(memberName).join(", ")}</small><${Hours} layer=${layer} week=${week} /></div>
      <${Track} week=${week} shifts=${turns} /></li>`;
  };
  const dayLabel = (/** @type {Day} */ day) =>
    html`<span style=${placeIn(week, day)}>${format({ weekday: "short", day: "numeric" }).format(day.date)}</span>`;
  return html`<section class="layers" aria-label=${t("Layers")}>
    <header><h3>${t("Layers")}</h3>
      ${layers.length > 1 && html`<small>${t("A later layer wins while it has somebody.")}</small>`}
      <div class="switch">
        <button aria-label=${t("Previous week")} disabled=${weekIndex === 0} onClick=${() => setWeekIndex(weekIndex - 1)}>‹</button>
        <button aria-label=${t("Next week")} disabled=${weekIndex === weeks.length - 1} onClick=${() => setWeekIndex(weekIndex + 1)}>›</button>
      </div></header>
    <ul><li aria-hidden="true"><div></div><div class="track days">${days.map(dayLabel)}</div></li>
      ${layers.map(layerRow)}
      <li class="result"><div><b>${t("Resulting schedule")}</b><small>${t("With overrides and absences")}</small></div>
        <${Track} week=${week} shifts=${shifts} /></li></ul></section>`;
}

/** @param {Member} member */
const memberName = ({ name, inactive }) => (inactive ? t("{name} (disabled, so skipped)", { name }) : name);

/** @param {{layer: Layer, week: Span}} props */
function Hours({ layer: { hours, timezone }, week }) {
  if (!hours.length) return "";
  // Clocks may change during the week, so the reader's hours are those of its middle.
  const minutesAhead = minutesAheadOf(timezone, (week.start + week.stop) / 2);
  return html`<small>${hoursInWords(hours, minutesAhead)}</small>
    ${minutesAhead !== 0 && html`<small>${t("In {zone}: {hours}", { zone: timezone, hours: hoursInWords(hours) })}</small>`}`;
}

/** @param {Span} week @param {Span} span */
function placeIn(week, { start, stop }) {
  const share = (/** @type {number} */ seconds) => `${(100 * seconds) / (week.stop - week.start)}%`;
  const visibleStart = Math.max(start, week.start);
  return { left: share(visibleStart - week.start), width: share(Math.min(stop, week.stop) - visibleStart) };
}

/** @param {{week: Span, shifts: Shift[]}} props */
function Track({ week, shifts }) {
  const visible = shifts.filter((shift) => shift.start < week.stop && shift.stop > week.start && shift.reason !== "off-hours");
  const bar = (/** @type {Shift} */ shift) =>
    html`<span class="${colourOf(shift)} ${shift.reason}" style=${placeIn(week, shift)} title=${`${shiftName(shift)}: ${inWords(shift)}`}>${shiftName(shift)}</span>`;
  const now = Date.now() / 1000;
  return html`<div class="track shift-bars">${visible.map(bar)}
    ${week.start <= now && now < week.stop && html`<i style=${placeIn(week, { start: now, stop: now })}></i>`}</div>`;
}
