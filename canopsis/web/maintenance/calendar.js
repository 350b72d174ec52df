/** The calendar: a month of days, or a row for each window over a week or a day. */
import { dayNamed, format, hoursOf, inWords, timesOn } from "../base/days.js";
import { html, useState } from "../base/html.js";
import { change } from "../base/route.js";
import { number, t } from "../base/text.js";
import { NotLoaded } from "../ui/placeholder.js";
import { nameOf, seriesOf } from "./periods.js";

/** @typedef {import("../base/days.js").Day} Day */
/** @typedef {import("./periods.js").Period} Period */
/** @typedef {import("./periods.js").Agenda} Agenda */
/** @typedef {{days: Day[], agenda: Agenda, error: string, label: string, plan: ((day: Day) => void) | null}} Props */

const IN_A_CELL = 3;
const ROWS = 100;

const showDay = (/** @type {Day} */ day) => change({ mode: "day", day: day.name });
const showPeriod = (/** @type {Period} */ { window, start, stop }) => change({ item: window, occurrence: `${start}-${stop}` });
const todayMark = (/** @type {Day} */ day) => (day.name === dayNamed().name ? "date" : undefined);

/** @param {{day: Day, plan: Props["plan"], children: any}} props who may not plan is shown the day */
function DayButton({ day, plan, children }) {
  const name = format({ dateStyle: "full" }).format(day.date);
  return html`<button class="date" aria-current=${todayMark(day)} title=${plan ? t("Plan maintenance on {day}", { day: name }) : name}
      onClick=${() => (plan ?? showDay)(day)}>${children}</button>
    ${hoursOf(day) !== 24 && html`<small class="shift" title=${t("Clocks change on this day.")}>${t("{hours} h", { hours: number(hoursOf(day)) })}</small>`}`;
}

/** @param {Props & {month: number}} props */
export function Month({ days, agenda, error, label, plan, month }) {
  const weeks = days.filter((_, place) => place % 7 === 0).map((_, week) => days.slice(week * 7, week * 7 + 7));
  const blank = (/** @type {Day} */ day) => (/** @type {Event} */ event) => event.target === event.currentTarget && (plan ?? showDay)(day);
  return html`<table class="month" aria-label=${label}>
    <thead><tr>${days.slice(0, 7).map((day) => html`<th scope="col">${format({ weekday: "short" }).format(day.date)}</th>`)}</tr></thead>
    <tbody>${weeks.map((week) => html`<tr>${week.map((day) => html`<td key=${day.name} data-day=${day.name} class=${day.date.getMonth() === month ? "" : "other"} onClick=${blank(day)}>
      <${DayButton} day=${day} plan=${plan}>${day.date.getDate()}<//>
      ${agenda[day.name] ? html`<${Listed} day=${day} ...${agenda[day.name]} />` : html`<small> ${error ? "?" : "…"}</small>`}</td>`)}</tr>`)}</tbody>
  </table>`;
}

/** @param {{day: Day, periods: Period[], exact: boolean}} props */
function Listed({ day, periods, exact }) {
  // Work that begins on this day is news; hours without service, and what goes on for weeks, are not.
  const rank = (/** @type {Period} */ each) => Number(each.type === "inactive") * 2 + Number(each.start < day.start);
  const first = [...periods].sort((one, other) => rank(one) - rank(other)).slice(0, IN_A_CELL);
  const count = (/** @type {number} */ found) => `${number(found)}${exact ? "" : "+"}`;
  return html`${first.map((each) => html`<button class="period ${each.type}" title="${nameOf(each)}, ${t(each.type)}, ${inWords(each)}" onClick=${() => showPeriod(each)}>
      <time>${timesOn(each, day)}</time> ${nameOf(each)}</button>`)}
    ${periods.length > IN_A_CELL && html`<button class="more rest" onClick=${() => showDay(day)}>${t("{count} more", { count: count(periods.length - IN_A_CELL) })}</button>`}
    ${periods.length > 0 && html`<button class="tally" aria-label=${t("Periods: {count}", { count: count(periods.length) })} onClick=${() => showDay(day)}>${count(periods.length)}</button>`}`;
}

/**
 * Returns each window's first period, and its periods on each day.
 * @param {Day[]} days @param {Agenda} agenda
 */
function byWindow(days, agenda) {
  /** @type {Map<string, {first: Period, cells: Period[][]}>} */
  const found = new Map();
  days.forEach((day, place) => {
    for (const each of agenda[day.name]?.periods ?? []) {
      const series = seriesOf(each.window);
      if (!found.has(series)) found.set(series, { first: each, cells: days.map(() => []) });
      found.get(series)?.cells[place]?.push(each);
    }
  });
  return [...found.values()];
}

/**
 * Returns a click handler that shows the first period that begins on a day, or else the one that goes on.
 * @param {Period[]} periods @param {Day} day
 */
const showFirst = (periods, day) => (/** @type {Event} */ event) => {
  if (!periods.length) return;
  event.stopPropagation();
  showPeriod(periods.find((period) => period.start >= day.start) ?? periods[0]);
};

/** @param {Props} props */
export function Timeline({ days, agenda, error, label, plan }) {
  const [most, setMost] = useState(ROWS);
  const rows = byWindow(days, agenda);
  const isLoaded = days.every((day) => agenda[day.name]);
  return html`<table class="timeline" aria-label=${label}>
      <thead><tr><th scope="col">${t("Reason")}</th>${days.map((day) => html`<th scope="col" key=${day.name}>
        <${DayButton} day=${day} plan=${plan}>${format({ weekday: "short", day: "numeric" }).format(day.date)}<//></th>`)}</tr></thead>
      <tbody>${rows.slice(0, most).map(({ first, cells }) => html`<tr key=${first.window} onClick=${() => showPeriod(first)}>
        <td><button>${nameOf(first)}</button><small>${t(first.type)}</small></td>
        ${days.map((day, place) => html`<td data-day=${day.name} onClick=${showFirst(cells[place], day)}><${Bars} day=${day} periods=${cells[place]} /></td>`)}</tr>`)}</tbody>
    </table>
    ${!rows.length && (isLoaded ? html`<p class="empty">${t("Nothing is planned.")}</p>` : html`<${NotLoaded} error=${error} />`)}
    ${rows.length > most && html`<button class="more" onClick=${() => setMost(most + ROWS)}>${t("Show more")}</button>`}
    ${days.some((day) => agenda[day.name]?.exact === false) && html`<p class="empty">${t("Some days have more periods than are shown. Search the list for a window.")}</p>`}`;
}

/** @param {{day: Day, periods: Period[]}} props */
function Bars({ day, periods }) {
  if (!periods.length) return "";
  const share = (/** @type {number} */ seconds) => `${(100 * Math.max(seconds, 0)) / (day.stop - day.start)}%`;
  return html`<div class="track">${periods.map((each) => html`<i class=${each.type} title=${inWords(each)} onClick=${showFirst([each], day)}
      style=${{ left: share(each.start - day.start), right: share(day.stop - (each.stop ?? Infinity)) }}></i>`)}</div>
    ${periods.slice(0, IN_A_CELL).map((each) => html`<time onClick=${showFirst([each], day)}>${timesOn(each, day)}</time>`)}
    ${periods.length > IN_A_CELL && html`<small>${t("{count} more", { count: number(periods.length - IN_A_CELL) })}</small>`}`;
}
