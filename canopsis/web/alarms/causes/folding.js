/** What an alarm's cause and followers mean for its line. */
import { RANK } from "../../ui/format.js";
import { isHeld, isUnhandled, shownState } from "../fields.js";

/** @typedef {import("../model/alarm_set.js").Row} Row */

/** Followers from which a group is a storm. */
const STORM = 10;

/** @param {Record<string, string>} state of the address */
export const isFolded = ({ fold }) => fold !== "false" && fold !== "0";

/** @param {Row} alarm */
export const leads = (alarm) => alarm.open && Boolean(alarm.followers);

/** @param {Row} alarm @returns {string} the id of the cause that it follows; empty for none */
export const causeOf = (alarm) => (alarm.open && alarm.cause?.alarm_id) || "";

/** @param {Row} alarm @returns {boolean} whether it is listed under a similar alarm, which is not its cause */
export const isSimilar = (alarm) => alarm.cause?.by === "field";

/**
 * Returns the state of a line: the worst of a cause and of what burns behind it.
 * @param {Row} alarm @returns {number}
 */
export function stateOf(alarm) {
  const behind = leads(alarm) ? alarm.followers.state : 0;
  return (RANK[behind] ?? 0) > (RANK[alarm.state] ?? 0) ? behind : shownState(alarm);
}

/**
 * Returns how far up a line stands in the usual order: 0 unless it is a storm; those that nobody handles first, by size.
 * @param {Row} alarm @returns {number}
 */
export function weightOf(alarm) {
  if (!leads(alarm) || alarm.followers.alarms < STORM || isHeld(alarm) || !stateOf(alarm)) return 0;
  return alarm.ack || alarm.snooze || alarm.cancel ? 1 : alarm.followers.alarms;
}

/**
 * Counts the alarms that need somebody although their cause is handled.
 * @param {Row} cause @param {Row[]} [followers]
 */
export const newBehind = (cause, followers = []) =>
  cause.isStandIn || cause.ack || cause.snooze || cause.cancel ? followers.filter(isUnhandled).length : 0;

/**
 * Counts the causes that have an unhandled alarm, as the API's list of problems does.
 * @param {Row[]} rows
 */
export const countProblems = (rows) => new Set(rows.filter((row) => row.open && isUnhandled(row)).map((row) => causeOf(row) || row._id)).size;
