/** Which alarms stand behind the line of their cause. The list knows them all, and folds as the API's `fold` does. */
import { RANK } from "../../ui/format.js";
import { isHeld, isUnhandled, shownState } from "../fields.js";

/** @typedef {import("../list.js").Row} Row */

/** Followers from which a group is a storm. */
const STORM = 10;
/** The line of a cause that is not listed has these marks only if all its alarms do. */
const MARKS = ["ack", "snooze", "cancel", "maintenance", "pending_until"];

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
 * Parts alarms into those that have a line, and those behind each of these.
 * @param {Row[]} rows
 * @param {{isPlain?: boolean, gone?: Set<string>, standsIn?: boolean}} list
 *   `isPlain`: the list has no filter, so the remaining alarms of a past storm are hidden.
 *   `gone`: the ids of alarms that have left the list. Such a cause hides only followers that have left too.
 *   `standsIn`: show a placeholder line for a cause that is filtered out.
 */
export function gathered(rows, { isPlain = false, gone = new Set(), standsIn = false }) {
  /** @type {Map<string, Row[]>} */
  const behind = new Map(rows.filter(leads).map((row) => [row._id, []]));
  const heads = rows.filter((row) => {
    const cause = causeOf(row);
    if (!cause) return true;
    const group = gone.has(cause) && !gone.has(row._id) ? undefined : behind.get(cause);
    group?.push(row);
    return !group && !(isPlain && (!row.state || row.cancel));
  });
  return { heads: standsIn ? withStandIns(heads, behind) : heads, behind };
}

/**
 * Replaces the followers of each cause that is not listed with one line, and adds them to `behind`.
 * @param {Row[]} heads @param {Map<string, Row[]>} behind @returns {Row[]}
 */
function withStandIns(heads, behind) {
  /** @type {Map<string, Row[]>} */
  const orphans = new Map();
  for (const row of heads) {
    const cause = causeOf(row);
    if (cause && !behind.has(cause)) (orphans.get(cause) ?? orphans.set(cause, []).get(cause))?.push(row);
  }
  return heads.flatMap(/** @returns {Row[]} */ (row) => {
    const group = orphans.get(causeOf(row)) ?? [];
    if (group.length < 2) return [row];
    if (row !== group[0]) return [];
    const { alarm_id: _id, name, by, detail } = row.cause;
    const state = group.reduce((worst, each) => ((RANK[each.state] ?? 0) > (RANK[worst] ?? 0) ? each.state : worst), 0);
    behind.set(_id, group);
    const followers = { alarms: group.length, burning: group.length, state, by, detail };
    const sharedMarks = Object.fromEntries(MARKS.map((mark) => [mark, group.every((each) => each[mark]) ? row[mark] : null]));
    const unnotified = group.find((each) => each.unnotified)?.unnotified;
    // Similar alerts have no cause to name, so their line shows the first of them.
    const names = isSimilar(row) ? {} : { component: name, resource: null, output: "" };
    return [{ ...row, ...sharedMarks, ...names, unnotified, _id, state, cause: null, assignee: null, last_comment: null, followers, isStandIn: true }];
  });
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
