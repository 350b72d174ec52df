/** One rota: its coming weeks with their gaps, and its overrides. */
import { get } from "../base/api.js";
import { dayNamed, dayOf, daysOf, format, inWords, moved, timesOn } from "../base/days.js";
import { contactName, personName, rotaName, useDirectory } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, route } from "../base/route.js";
import { number, t } from "../base/text.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { colourOf } from "./bars.js";
import { Exchange } from "./exchange.js";
import { OVERRIDE, OVERRIDES, ROTA, addOverride, deleteRota, editRota, mayForAnyRota, removeOverride } from "./forms.js";
import { Layers } from "./layers.js";
import { unavailableInWords } from "./own_shifts.js";

/** @typedef {import("../base/days.js").Day} Day */
/** @typedef {{start: number, stop: number, names: string[], shadow_names: string[], reason: string}} Shift */
/** @typedef {{id: string, contact: string, start: string, stop: string, place?: number, by?: string, imported?: boolean, absence?: string, unavailable?: string}} Override */

const WEEKS = 4;
const MOST_SHIFTS = 10_000;
const NOBODY = [
  { name: "gap", label: "Nobody" },
  { name: "off-hours", label: "Outside the hours" },
];

/** @param {{id: string, turn: number, changed: () => void}} props it is read again at each `turn` */
export function Rota({ id, turn, changed }) {
  const day = dayNamed(route.value.day);
  const weeks = Array.from({ length: WEEKS }, (_, place) => daysOf("week", dayOf(day.date, 7 * place)));
  const [first, last] = [weeks[0]?.[0], weeks.at(-1)?.at(-1)];
  const range = { from: first?.start, to: last?.stop, limit: MOST_SHIFTS };
  const load = (/** @type {AbortSignal} */ signal) => Promise.all([get(`${placeOf(ROTA, id)}/shifts`, range, signal), get(placeOf(OVERRIDES, id), {}, signal)]);
  const { value, error } = useLoaded(load, [id, range], { revision: turn });
  /** @type {{shifts: Shift[], overrides: Override[]} | null} */
  const found = value && { shifts: value[0].data, overrides: value[1].data };
  const step = (/** @type {number} */ steps) => change({ day: moved("week", day, steps * WEEKS).name });
  const standIn = may(operation("POST", OVERRIDES)) ? (/** @type {Shift | null} */ span) => addOverride(id, span, changed).catch(complain) : null;
  return html`<section class="rota" aria-label=${rotaName(id)}>
    <div class="tools"><h2>${rotaName(id)}</h2>
      <div class="switch"><button aria-label=${t("Earlier")} onClick=${() => step(-1)}>‹</button><button onClick=${() => change({ day: "" })}>${t("Today")}</button>
        <button aria-label=${t("Later")} onClick=${() => step(1)}>›</button></div>
      <span class="range" aria-live="polite">${format({ dateStyle: "medium" }).formatRange(first?.date, last?.date)}</span>
      ${mayForAnyRota("DELETE", ROTA) && html`<button class="quiet" onClick=${() => deleteRota(id, changed)}>${t("Delete")}</button>`}
      ${may(operation("PUT", ROTA)) && html`<button onClick=${() => editRota(id, changed).catch(complain)}>${t("Edit")}</button>`}
      <${Exchange} rota=${id} changed=${changed} />
      ${standIn && html`<button class="main" onClick=${() => standIn(null)}>${t("Add an override")}</button>`}
    </div>
    ${!found ? html`<${NotLoaded} error=${error} />` : html`<${Layers} rota=${id} weeks=${weeks} shifts=${found.shifts} revision=${turn} />
    <table class="weeks" aria-label=${t("Shifts")}>
      <thead><tr>${weeks[0]?.map((each) => html`<th>${format({ weekday: "short" }).format(each.date)}</th>`)}</tr></thead>
      <tbody>${weeks.map((days) => html`<tr>${days.map((each) => html`<${OneDay} day=${each} shifts=${found.shifts} standIn=${standIn} />`)}</tr>`)}</tbody>
    </table>
    <${Overrides} rota=${id} overrides=${found.overrides.filter((override) => !override.absence)} changed=${changed} />`}
  </section>`;
}

/** @param {{day: Day, shifts: Shift[], standIn: ((span: Shift) => void) | null}} props */
function OneDay({ day, shifts, standIn }) {
  const one = (/** @type {Shift} */ shift) => {
    const [name = t(NOBODY.find((each) => each.name === shift.reason)?.label ?? ""), second] = shift.names;
    const said = html`<time>${timesOn(shift, day)}</time> <b>${name}</b>${shift.reason === "override" && html` <small>${t("override")}</small>`}
      ${second && html` <small>${t("second: {name}", { name: second })}</small>`}${shift.shadow_names.map((name) => html` <small>${t("shadow: {name}", { name })}</small>`)}`;
    const part = { ...shift, start: Math.max(shift.start, day.start), stop: shift.stop - day.stop > day.stop - day.start ? day.stop : shift.stop };
    return standIn && part.stop > Date.now() / 1000 ? html`<button class="duty ${shift.reason} ${colourOf(shift)}" onClick=${() => standIn(part)}>${said}</button>` : html`<div class="duty ${shift.reason} ${colourOf(shift)}">${said}</div>`;
  };
  return html`<td data-day=${day.name} aria-current=${day.name === dayNamed().name ? "date" : undefined}>
    <span class="day"><span>${format({ weekday: "short" }).format(day.date)} </span>${format({ day: "numeric", month: "short" }).format(day.date)}</span>
    ${shifts.filter((each) => each.start < day.stop && each.stop > day.start).map(one)}</td>`;
}

/** @param {{rota: string, overrides: Override[], changed: () => void}} props */
function Overrides({ rota, overrides, changed }) {
  useDirectory();
  const imported = overrides.filter((each) => each.imported).length;
  const remove = (/** @type {string} */ id) =>
    may(operation("DELETE", OVERRIDE)) && html`<button class="quiet" onClick=${() => removeOverride(rota, id, changed)}>${t("Remove")}</button>`;
  const one = (/** @type {Override} */ { id, contact, start, stop, place = 1, by, unavailable }) => html`<li><b>${contactName(contact)}</b>
    <span>${inWords({ start: Date.parse(start) / 1000, stop: Date.parse(stop) / 1000 })}</span>
    ${unavailable && html`<small class="error">${unavailableInWords(unavailable, contactName(contact))}</small>`}
    ${place > 1 && html`<small>${t("place {place}", { place })}</small>`}${by && html`<small>${t("added by {name}", { name: personName(by) })}</small>`}${remove(id)}</li>`;
  return overrides.length > 0 && html`<h3>${t("Overrides")}</h3><ul class="overrides">
    ${overrides.filter((each) => !each.imported).map(one)}
    ${imported > 0 && html`<li><span>${t("Imported shifts: {count}", { count: number(imported) })}</span>${remove("imported")}</li>`}</ul>`;
}
