/** The alarm list as a table for a spreadsheet. */
import { personName, teamName } from "../base/directory.js";
import { t } from "../base/text.js";
import { exported } from "../lists/csv.js";
import { statusOf } from "../ui/format.js";
import { asItFailed } from "./columns.js";
import { infosOf, reader, titleOf } from "./fields.js";
import { hostLabel, serviceLabel } from "./naming.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */

/** @type {{title: string, value: (alarm: Row) => unknown}[]} */
const COLUMNS = [
  { title: "State", value: (alarm) => exported("state", alarm.state) },
  { title: "Host", value: hostLabel },
  { title: "Service", value: serviceLabel },
  { title: "Output", value: (alarm) => alarm.output },
  { title: "Status", value: (alarm) => (alarm.open ? statusOf(alarm.status) : t("resolved")) },
  { title: "Opened", value: (alarm) => exported("created", alarm.created) },
  { title: "Resolved", value: (alarm) => exported("resolved", alarm.resolved) },
  { title: "Duration in seconds", value: (alarm) => (alarm.open ? "" : Math.round(alarm.updated - alarm.created)) },
  { title: "Acknowledged by", value: (alarm) => personName(alarm.ack?.author) },
  { title: "Assignee", value: (alarm) => personName(alarm.assignee?.name) },
  { title: "Team", value: (alarm) => teamName(alarm.team) },
  { title: "Cause", value: (alarm) => alarm.cause?.name },
  { title: "Source", value: (alarm) => alarm.connector_name },
  { title: "Tags", value: (alarm) => alarm.tags.join(", ") },
];

/**
 * Returns a header and one row for each alarm, also for those that are grouped under a cause.
 * @param {Row[]} alarms
 */
export function tableOf(alarms) {
  const infos = infosOf(alarms);
  const row = (/** @type {Row} */ alarm) => [
    ...COLUMNS.map((column) => column.value(alarm)),
    ...infos.map((name) => reader(name)(alarm).join(", ")),
  ];
  return [[...COLUMNS.map((column) => t(column.title)), ...infos.map(titleOf)], ...alarms.map(asItFailed).map(row)];
}
