/** What an alarm is counted, grouped and filtered by: its values under the names that the API's list has for them. */
import { t, title } from "../base/text.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */

export const INFO = "infos.";

/**
 * Tells whether an alarm does not count for now: it is in maintenance, or a delay rule holds it back.
 * @param {Row} alarm
 */
export const isHeld = (alarm) => alarm.open && Boolean(alarm.maintenance || alarm.pending_until);

/**
 * Tells whether an alarm needs somebody, as the API's `unhandled` does.
 * @param {Row} alarm
 */
export const isUnhandled = (alarm) => alarm.state > 0 && !(alarm.ack || alarm.snooze || alarm.cancel || alarm.maintenance || alarm.pending_until);

/**
 * Tells whether an alarm is marked "nobody notified", as the API's `unnotified` does.
 * @param {Row} alarm
 */
export const isUnnotified = (alarm) => alarm.open && Boolean(alarm.unnotified);

/** @type {Record<string, (alarm: Row) => unknown>} those that are yes or no */
export const FLAGS = {
  unhandled: isUnhandled,
  unnotified: isUnnotified,
  maintenance: (alarm) => alarm.maintenance,
  acked: (alarm) => alarm.ack,
  snoozed: (alarm) => alarm.snooze,
  assigned: (alarm) => alarm.assignee,
};

/**
 * Returns the state that an alarm's row shows, which is the worst one if the alarm is resolved.
 * @param {Row} alarm @returns {number}
 */
export const shownState = (alarm) => alarm.worst_state || alarm.state;

/** @type {Record<string, (alarm: Row) => unknown>} those that an alarm has under another name */
const ELSEWHERE = { state: shownState, acked_by: (alarm) => alarm.ack?.author, assignee: (alarm) => alarm.assignee?.name, tag: (alarm) => alarm.tags, parent: (alarm) => alarm.parents };

/**
 * Returns what reads the values of a field as texts.
 * @param {string} name @returns {(alarm: Row) => string[]}
 */
export function reader(name) {
  if (Object.hasOwn(FLAGS, name)) return (alarm) => [String(Boolean(FLAGS[name]?.(alarm)))];
  const key = name.slice(INFO.length);
  const info = (/** @type {Row} */ { infos }) => (infos && Object.hasOwn(infos, key) ? infos[key] : null);
  const read = name.startsWith(INFO) ? info : ELSEWHERE[name] ?? ((/** @type {Row} */ alarm) => alarm[name]);
  return (alarm) => {
    const found = read(alarm) ?? "";
    return Array.isArray(found) ? found : found === "" ? [] : [String(found)];
  };
}

/** @type {WeakMap<Row[], string[]>} several parts of the screen ask of the same rows */
const INFOS = new WeakMap();

/**
 * Returns the infos that some alarms have, as `infos.NAME`, in order.
 * @param {Row[] | null} rows
 */
export function infosOf(rows) {
  if (rows && !INFOS.has(rows)) {
    const names = new Set();
    for (const { infos } of rows) for (const name in infos) names.add(name);
    INFOS.set(rows, [...names].sort().map((name) => INFO + name));
  }
  return (rows && INFOS.get(rows)) ?? [];
}

/**
 * Returns the title of a field. People name infos, so those are not translated.
 * @param {string} name
 */
export function titleOf(name) {
  if (name === "unnotified") return t("Nobody notified");
  return name.startsWith(INFO) ? name.slice(INFO.length) : title(name);
}
