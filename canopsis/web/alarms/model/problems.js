/** Makes one line of each problem: a cause, with the alarms that are grouped under it. The API's `fold` does the same. */
import { RANK } from "../../ui/format.js";
import { causeOf, isSimilar, leads } from "../causes/folding.js";

/** @typedef {import("./alarm_set.js").Alarm} Alarm */
/**
 * @typedef {object} Problems
 * @property {Alarm[]} heads the alarms that have a line of their own
 * @property {Map<string, Alarm[]>} followers the alarms that are grouped under each cause, by its id
 */

/** A stand-in has these marks only if all its alarms do. */
const SHARED_MARKS = /** @type {const} */ (["ack", "snooze", "cancel", "maintenance", "pending_until"]);

/**
 * @param {Alarm[]} alarms
 * @param {object} [options]
 * @param {boolean} [options.isUnfiltered] hide the followers that are OK or cancelled once their cause has left
 * @param {boolean} [options.hasStandIns] make a line for a cause that is not listed
 * @param {Set<string>} [options.goneIds] a cause that has left the search hides only the followers that have left too
 * @returns {Problems}
 */
export function findProblems(alarms, { isUnfiltered = false, hasStandIns = false, goneIds = new Set() } = {}) {
  /** @type {Problems} */
  const problems = { heads: [], followers: new Map(alarms.filter(leads).map((cause) => [cause._id, []])) };
  for (const alarm of alarms) {
    const causeId = causeOf(alarm);
    const outlastsCause = goneIds.has(causeId) && !goneIds.has(alarm._id);
    const siblings = outlastsCause ? undefined : problems.followers.get(causeId);
    const isLeftOver = causeId && isUnfiltered && (!alarm.state || alarm.cancel);
    if (siblings) siblings.push(alarm);
    else if (!isLeftOver) problems.heads.push(alarm);
  }
  return hasStandIns ? addStandIns(problems) : problems;
}

/** Replaces two or more followers of a cause that is not listed with one line. @param {Problems} problems @returns {Problems} */
function addStandIns({ heads, followers }) {
  const isOrphan = (/** @type {Alarm} */ alarm) => causeOf(alarm) && !followers.has(causeOf(alarm));
  const orphans = new Map([...Map.groupBy(heads.filter(isOrphan), causeOf)].filter(([, members]) => members.length > 1));
  const lines = heads.flatMap((alarm) => {
    const members = orphans.get(causeOf(alarm));
    if (!members || !alarm.cause) return [alarm];
    return alarm === members[0] ? [makeStandIn(alarm.cause, members)] : [];
  });
  return { heads: lines, followers: new Map([...followers, ...orphans]) };
}

/** @param {import("./api_types.js").Cause} cause @param {Alarm[]} members @returns {Alarm} */
function makeStandIn({ alarm_id: id, name, by, detail }, members) {
  const [first] = members;
  const state = members.reduce((worst, member) => (RANK[member.state] > RANK[worst] ? member.state : worst), 0);
  const marks = SHARED_MARKS.map((mark) => [mark, members.every((member) => member[mark]) ? first[mark] : null]);
  // Similar alerts have no cause to name, so their line shows the first of them.
  const names = isSimilar(first) ? {} : { component: name, resource: null, output: "" };
  return {
    ...first,
    ...Object.fromEntries(marks),
    ...names,
    _id: id,
    isStandIn: true,
    state,
    followers: { alarms: members.length, burning: members.length, state, by, detail },
    unnotified: members.find((member) => member.unnotified)?.unnotified,
    cause: null,
    assignee: null,
    last_comment: null,
  };
}
