/** Which alarms stand behind the line of their cause. The list knows them all, and folds as the API's `fold` does. */
import { RANK } from "../../ui/format.js";
import { isHeld } from "../fields.js";

/** @typedef {import("../list.js").Row} Row */

/** Followers from which a group is a storm. */
const STORM = 10;

/** @param {Record<string, string>} state of the address */
export const isFolded = ({ fold }) => fold !== "false" && fold !== "0";

/** @param {Row} alarm */
export const leads = (alarm) => alarm.open && Boolean(alarm.followers);

/** @param {Row} alarm @returns {string} the id of the cause that it follows; empty for none */
export const causeOf = (alarm) => (alarm.open && alarm.cause?.alarm_id) || "";

/**
 * Returns the state of a line: the worst of a cause and of what burns behind it.
 * @param {Row} alarm @returns {number}
 */
export function stateOf(alarm) {
  const behind = leads(alarm) ? alarm.followers.state : 0;
  return (RANK[behind] ?? 0) > (RANK[alarm.state] ?? 0) ? behind : alarm.state;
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
 * Parts alarms into those that have a line, and those behind each of these.
 * @param {Row[]} rows
 * @param {{isPlain?: boolean, gone?: Set<string>}} list one that `isPlain` has no filter, and hides what is left of a
 *   past storm; a cause that is `gone` hides only what is gone too
 */
export function gathered(rows, { isPlain = false, gone = new Set() }) {
  /** @type {Map<string, Row[]>} */
  const behind = new Map(rows.filter(leads).map((row) => [row._id, []]));
  const heads = rows.filter((row) => {
    const cause = causeOf(row);
    if (!cause) return true;
    const group = gone.has(cause) && !gone.has(row._id) ? undefined : behind.get(cause);
    group?.push(row);
    return !group && !(isPlain && (!row.state || row.cancel));
  });
  return { heads, behind };
}
