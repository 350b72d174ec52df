/** Weekly hours such as `Mon-Fri 18:00-09:00`, in the reader's language and zone. */
import { format } from "./days.js";
import { t } from "./text.js";
import { localTime, ownZone } from "./zones.js";

const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const MINUTES_PER_DAY = 1440;
const HOURS = /^([a-z,-]*)(?:(\d+):(\d\d)-(\d+):(\d\d))?$/;

const wrap = (/** @type {number} */ value, /** @type {number} */ size) => ((value % size) + size) % size;

/** @param {number} day 0 for Monday */
const dayName = (day) => format({ weekday: "short" }).format(new Date(2024, 0, 1 + day));

/** @param {number} minutes after midnight */
const clockTime = (minutes) =>
  format({ hour: "2-digit", minute: "2-digit", timeZone: "UTC" }).format(wrap(minutes, MINUTES_PER_DAY) * 60_000);

/**
 * Returns by how many minutes the reader's clock is ahead of a zone's.
 * @param {string} zone @param {number} moment in seconds since the epoch
 */
export function minutesAheadOf(zone, moment) {
  const clock = (/** @type {string} */ name) => Date.parse(`${localTime(moment * 1000, name)}Z`);
  return Math.round((clock(ownZone()) - clock(zone)) / 60_000);
}

/**
 * Returns one entry of `hours` in words. Text that is not understood stays as it is.
 * @param {string} text @param {number} minutesLater moves the hours to another zone
 */
function entryInWords(text, minutesLater) {
  const match = HOURS.exec(text.replaceAll(" ", "").toLowerCase());
  const spans = (match?.[1] ? match[1].split(",") : []).map((span) => span.split("-").map((day) => DAYS.indexOf(day)));
  if (!match?.[0] || spans.flat().includes(-1)) return text;

  const [startHour = 0, startMinute = 0, stopHour = 0, stopMinute = 0] = match.slice(2).map((part) => Number(part ?? 0));
  const start = startHour * 60 + startMinute + minutesLater;
  const stop = stopHour * 60 + stopMinute + minutesLater;
  const daysLater = Math.floor(start / MINUTES_PER_DAY);
  const days = spans.map((span) => span.map((day) => dayName(wrap(day + daysLater, DAYS.length))).join("–")).join(", ");
  if (wrap(stop - start, MINUTES_PER_DAY)) return `${days} ${clockTime(start)}–${clockTime(stop)}`.trim();
  if (!days) return t("all day");
  return wrap(start, MINUTES_PER_DAY) ? t("{days}, 24 hours from {time}", { days, time: clockTime(start) }) : days;
}

/** @param {string[]} hours @param {number} [minutesLater] */
export const hoursInWords = (hours, minutesLater = 0) => hours.map((text) => entryInWords(text, minutesLater)).join("; ");
