/** Grouping by hand: the choice of a cause, and a follower that takes the lead. */
import { post } from "../../base/api.js";
import { t } from "../../base/text.js";
import { ask } from "../../forms/ask.js";
import { say } from "../../ui/toast.js";

/** @typedef {import("../model/alarm_set.js").Row} Row */

/** Alarms that are offered as the cause. */
const MOST = 200;

/** @param {Row} alarm */
const nameOf = (alarm) => [alarm.component, alarm.resource].filter(Boolean).join("/");

/**
 * Asks for the cause of alarms: one of them, or of a single one another by its name.
 * @param {string} title @param {Row[]} rows @param {(rows: Row[], parameters: Record<string, any>) => Promise<void>} send
 */
export function askCause(title, rows, send) {
  const size = (/** @type {Row} */ row) => row.followers?.alarms ?? 0;
  const likely = [...rows].sort((one, other) => size(other) - size(one) || one.created - other.created).slice(0, MOST);
  const labels = new Map(likely.map((row) => [row._id, nameOf(row)]));
  const cause = rows.length > 1
    ? { type: "string", enum: likely.map((row) => row._id), "x-labels": labels, default: likely[0]?._id, description: t("The other alarms will stand behind this one.") }
    : { type: "string", description: t("The name of the alarm that is the cause, such as K7QX-27AB.") };
  const others = (/** @type {string} */ id) => (rows.length > 1 ? rows.filter((row) => row._id !== id) : rows);
  const properties = { cause, message: { type: "string", default: "" } };
  ask(title, { properties, required: ["cause"] }, (given) => send(others(given.cause), given), { subject: rows.map((row) => row._id).join(), button: t("Group") });
}

/** @param {Row} alarm a follower */
export async function lead(alarm) {
  await post(`/api/v1/alarms/${encodeURIComponent(alarm._id)}/lead`);
  say({ text: t("{name} becomes the cause.", { name: nameOf(alarm) }) });
}
