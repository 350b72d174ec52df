/** When a rule applies: its times in a zone, how they repeat, and the days to skip. */
import { html, useState } from "../base/html.js";
import { locale, t } from "../base/text.js";
import { ownZone, siteZone, zones } from "../base/zones.js";

/** @typedef {import("../base/document.js").Schema} Schema */

const DAYS = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];
const WEEKLY = "FREQ=WEEKLY";
const CUSTOM = "custom";
const REPEATS = [
  { rule: "", label: "Never" },
  { rule: "FREQ=DAILY", label: "Every day" },
  { rule: `${WEEKLY};BYDAY=MO,TU,WE,TH,FR`, label: "Monday to Friday" },
  { rule: WEEKLY, label: "Every week" },
  { rule: "FREQ=MONTHLY", label: "Every month" },
  { rule: CUSTOM, label: "Custom rule (RRULE)" },
];
const REPEAT = { title: "Start and stop are the first period. The next ones begin at the same local time." };
const ON_DAYS = /^FREQ=WEEKLY;BYDAY=((?:(?:MO|TU|WE|TH|FR|SA|SU),?)+)$/;
const UNTIL = /;UNTIL=(\d{4})(\d\d)(\d\d)$/;

/**
 * Returns the fields of a rule's schedule as a form asks for them.
 * @param {Record<string, Schema>} known the fields of the rule @returns {Record<string, Schema>}
 */
export const scheduleOf = ({ start, stop, rrule, exceptions, timezone }) => ({
  start: { ...start, "x-zoned": true },
  stop: { ...stop, "x-zoned": true },
  timezone: { ...timezone, description: "", enum: zones(), format: "x-zone", "x-with": ["start", "stop", "hours"] },
  rrule: { ...rrule, description: REPEAT.title, format: "x-rrule" },
  exceptions: { ...exceptions, description: "", format: "x-days", "x-with": "rrule" },
});

/**
 * Returns the zone in which a form shows the times of a rule. One that names none repeats in UTC.
 * @param {Record<string, any>} rule @returns {string}
 */
export const zoneOf = (rule) => rule.timezone ?? (rule.rrule || rule.cron || rule.hours?.length ? "UTC" : "rev" in rule ? ownZone() : siteZone());

/**
 * Returns what the controls show of a recurrence rule: one of `REPEATS`, its weekdays and its last day.
 * @param {string} text
 */
function partsOf(text) {
  const rule = text.replace(UNTIL, "");
  const days = ON_DAYS.exec(rule)?.[1]?.split(",") ?? [];
  const choice = REPEATS.find((each) => each.rule === rule)?.rule ?? (days.length ? WEEKLY : CUSTOM);
  return { rule, choice, days, until: UNTIL.exec(text)?.slice(1).join("-") ?? "" };
}

/** @param {string} day such as MO */
const nameOf = (day) => new Date(2024, 0, 1 + DAYS.indexOf(day)).toLocaleDateString(locale(), { weekday: "short" });

/**
 * Returns a recurrence rule in words, or as it is where there are none.
 * @param {string} text
 */
export function repeatInWords(text) {
  const { choice, days, until } = partsOf(text);
  if (choice === CUSTOM) return text;
  const how = t(REPEATS.find((each) => each.rule === choice)?.label ?? "");
  const words = choice === WEEKLY && days.length ? `${how} (${days.map(nameOf).join(", ")})` : how;
  return until ? t("{repeat}, until {day}", { repeat: words, day: new Date(`${until}T12:00`).toLocaleDateString(locale(), { dateStyle: "medium" }) }) : words;
}

/** @param {{id: string, given: string, start: string, change: (given: string) => void}} props `start` is a local time */
export function Repeat({ id, given, start, change }) {
  const parts = partsOf(given);
  // What somebody chose stays while they type or tick, whatever the rule comes to say.
  const [choice, setChoice] = useState(parts.choice);
  const set = (/** @type {string} */ rule, until = parts.until) => change(rule && until ? `${rule};UNTIL=${until.replaceAll("-", "")}` : rule);
  const choose = (/** @type {string} */ rule) => {
    setChoice(rule);
    if (rule !== CUSTOM) set(rule);
  };
  const days = parts.days.length ? parts.days : DAYS.filter((_, place) => (place + 1) % 7 === new Date(start).getDay());
  const tick = (/** @type {string} */ day) => {
    const ticked = DAYS.filter((each) => days.includes(each) !== (each === day));
    set(ticked.length ? `${WEEKLY};BYDAY=${ticked}` : WEEKLY);
  };
  return html`<select id=${id} name="rrule" aria-describedby="${id}-help" value=${choice} onInput=${(/** @type {any} */ event) => choose(event.currentTarget.value)}>
      ${REPEATS.map((each) => html`<option value=${each.rule}>${t(each.label)}</option>`)}</select>
    ${choice === WEEKLY && html`<div class="choices" role="group" aria-label=${t("Days of the week")}>
      ${DAYS.map((day) => html`<label><input type="checkbox" checked=${days.includes(day)} onChange=${() => tick(day)} />${nameOf(day)}</label>`)}</div>`}
    ${choice === CUSTOM ? html`<input aria-label="RRULE" placeholder="FREQ=MONTHLY;BYDAY=2TU" spellcheck="false" value=${given} onInput=${(/** @type {any} */ event) => change(event.currentTarget.value)} />`
      : choice && html`<label class="beside">${t("Last day (optional)")}<input type="date" max="2199-12-31" value=${parts.until} onInput=${(/** @type {any} */ event) => set(parts.rule, event.currentTarget.value)} /></label>`}`;
}

/** @param {{given: string[], change: (given: string[]) => void}} props each is a day, `FIRST/LAST`, or the start of one period */
export function Days({ given, change }) {
  const set = (/** @type {number} */ place, /** @type {string[]} */ ...those) => change([...given.slice(0, place), ...those, ...given.slice(place + 1)]);
  return html`${given.map((text, place) => {
    const [first = "", last = ""] = text.split("/");
    const span = (/** @type {string} */ from, /** @type {string} */ to) => set(place, to ? `${from}/${to}` : from);
    return html`<div class="skipped">
      ${text.includes(":") ? html`<input aria-label=${t("Skipped period")} value=${text} onInput=${(/** @type {any} */ event) => set(place, event.currentTarget.value)} />`
        : html`<input type="date" aria-label=${t("Skipped day")} value=${first} onInput=${(/** @type {any} */ event) => span(event.currentTarget.value, last)} />
          <label class="beside">${t("to (optional)")}<input type="date" value=${last} onInput=${(/** @type {any} */ event) => span(first, event.currentTarget.value)} /></label>`}
      <button type="button" class="quiet" aria-label=${t("Remove")} onClick=${() => set(place)}>✕</button></div>`;
  })}<div class="more"><button type="button" onClick=${() => change([...given, ""])}>${t("Skip days")}</button></div>`;
}
