/** Which actions would change an alarm in its present state. */

/** @typedef {import("./api_types.js").ListedAlarm} Alarm */

/** @param {Alarm} alarm @param {"ack" | "snooze" | "cancel"} kind */
const hasMark = (alarm, kind) => Boolean(alarm[kind] || alarm.alerts?.some((alert) => alert.marks?.some((mark) => mark.kind === kind)));

/** @param {string} action its name in the API @param {Alarm} alarm */
export function isApplicable(action, alarm) {
  // Followers may have joined since the action on their cause.
  const hasFollowers = Boolean(alarm.followers);
  switch (action) {
    case "ack":
      return !alarm.ack || hasFollowers || Boolean(alarm.with_cause?.includes("ack")) || (alarm.paged_at ?? 0) >= alarm.ack.t;
    case "cancel":
      return !alarm.cancel || hasFollowers;
    case "ackremove":
      return hasMark(alarm, "ack");
    case "unsnooze":
      return hasMark(alarm, "snooze");
    case "uncancel":
      return hasMark(alarm, "cancel");
    case "unassign":
      return Boolean(alarm.assignee);
    default:
      return true;
  }
}

/** Returns the snoozes that an action would replace. @param {string} action @param {Alarm[]} alarms */
export const findReplacedSnoozes = (action, alarms) => (action === "snooze" ? alarms.flatMap((alarm) => alarm.snooze ?? []) : []);
