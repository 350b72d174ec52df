/** The columns of the alarm list. */
import { personName, teamName } from "../base/directory.js";
import { html } from "../base/html.js";
import { exact, t } from "../base/text.js";
import { lasted, Moment, shown, State, statusOf } from "../ui/format.js";
import { INFO, reader, titleOf } from "./fields.js";
import { Marks } from "./marks.js";
import { hostLabel, outputText, serviceLabel } from "./naming.js";
import { Tickets } from "./ticket.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/**
 * @typedef {{name: string, title: string, width: string, sorts?: boolean, cell: (alarm: Row) => any, letters?: number}} Column
 *   `letters` is the width that the reader gave it
 */

/** @type {Column[]} */
export const COLUMNS = [
  { name: "state", title: "State", width: "var(--state-width)", sorts: true, cell: (alarm) => html`<${State} state=${alarm.state} />` },
  { name: "component", title: "Host", width: "minmax(7em, 1.1fr)", sorts: true, cell: (alarm) => html`<b>${hostLabel(alarm)}</b> <span class="with">${serviceLabel(alarm)}</span>` },
  { name: "resource", title: "Service", width: "minmax(4em, .7fr)", sorts: true, cell: serviceLabel },
  { name: "output", title: "Output", width: "minmax(9em, 2.6fr)", cell: outputText },
  { name: "marks", title: "Handling", width: "minmax(6em, 1.3fr)", cell: (alarm) => html`<${Marks} alarm=${alarm} />${marks(alarm)}${alarm.maintenance && html`<span class="said">${alarm.maintenance.reason}</span>`}` },
  { name: "tags", title: "Tags", width: "minmax(5em, .8fr)", cell: (alarm) => shown("tags", alarm.tags) },
  { name: "team", title: "Team", width: "minmax(5em, .6fr)", sorts: true, cell: (alarm) => teamName(alarm.team) },
  { name: "owner", title: "Owner", width: "minmax(5em, .6fr)", sorts: true, cell: (alarm) => personName(alarm.owner) },
  { name: "assignee", title: "Assignee", width: "minmax(5em, .6fr)", sorts: true, cell: (alarm) => personName(alarm.assignee?.name) },
  { name: "business_services", title: "Business services", width: "minmax(7em, .9fr)", cell: (alarm) => shown("business_services", alarm.business_services) },
  { name: "impact", title: "Impact", width: "5em", sorts: true, cell: (alarm) => alarm.impact || "" },
  { name: "parents", title: "Parents", width: "minmax(5em, .7fr)", cell: (alarm) => shown("parents", alarm.parents) },
  { name: "connector_name", title: "Source", width: "minmax(5em, .6fr)", sorts: true, cell: (alarm) => alarm.connector_name },
  { name: "status", title: "Status", width: "6em", sorts: true, cell: (alarm) => statusOf(alarm.status) },
  { name: "display_name", title: "Name", width: "7em", cell: (alarm) => alarm.display_name },
  { name: "updated", title: "Last change", width: "6.8em", sorts: true, cell: (alarm) => html`<${Moment} at=${alarm.updated} />` },
  { name: "created", title: "Since", width: "6.8em", sorts: true, cell: (alarm) => html`<${Moment} at=${alarm.created} />` },
];

/**
 * Returns the column of an info.
 * @param {string} name as in `infos.site` @returns {Column}
 */
export function ofInfo(name) {
  const read = reader(name);
  // In an address, a comma parts the names of an order.
  return { name, title: "", width: "minmax(5em, .6fr)", sorts: !name.includes(","), cell: (alarm) => read(alarm).join(", ") };
}

/**
 * Returns a resolved alarm with the state and the output of its worst moment, instead of its last.
 * @param {Row} alarm @returns {Row}
 */
export const asItFailed = (alarm) => (alarm.worst_state ? { ...alarm, state: alarm.worst_state, output: alarm.worst_output } : alarm);

/** @param {Column} column */
export const headOf = (column) => (column.title ? t(column.title) : titleOf(column.name));

const USUAL = "state,component,resource,output,marks,connector_name,created";

/**
 * Returns the columns that an address names, in its order: `state,output:40` gives the output the width of 40 letters.
 * @param {string} [names] @returns {Column[]}
 */
export const chosen = (names) =>
  (names || USUAL).split(",").flatMap((each) => {
    const [given = "", letters] = each.split(":");
    const name = given.replace(/%(25|2C|3A)/g, decodeURIComponent);
    const found = name.startsWith(INFO) ? ofInfo(name) : COLUMNS.find((column) => column.name === name);
    return found ? [{ ...found, letters: Number(letters) || undefined }] : [];
  });

/**
 * Returns columns as an address names them.
 * @param {Column[]} columns
 */
export const written = (columns) =>
  columns.map(({ name, letters }) => name.replace(/[%,:]/g, encodeURIComponent) + (letters ? `:${letters}` : "")).join(",");

/**
 * Returns who does something about an alarm.
 * @param {Row} alarm
 */
export function marks(alarm) {
  const { ack, assignee, cancel, snooze, last_comment: said } = alarm;
  const count = alarm.open ? countAlerts(alarm.alerts ?? []) : 0;
  return html`
    ${!alarm.open && html`<span class="tag resolved" title=${exact(alarm.resolved)}>${t("resolved after {duration}", { duration: lasted(alarm.updated - alarm.created) })}</span>`}
    ${ack && html`<span class="tag" title=${`${exact(ack.t)} ${ack.message}`}>✓ ${personName(ack.author)}</span>`}
    ${assignee && html`<span class="tag" title=${`${t("Assigned by {name}", { name: personName(assignee.author) })}, ${exact(assignee.t)} ${assignee.message}`}>→ ${personName(assignee.name)}</span>`}
    ${cancel && html`<span class="tag" title=${cancel.message}>⊘ ${t("cancelled")}</span>`}
    ${snooze && html`<span class="tag" title=${snooze.message}>⏾ <${Moment} at=${snooze.until ?? snooze.t} /></span>`}
    ${count > 1 && html`<span class="tag">${t("{number} alerts", { number: count })}</span>`}
    <${Tickets} alarm=${alarm} />
    ${said && html`<span class="said" title=${`${personName(said.author)}, ${exact(said.t)}`}>“${said.message}”</span>`}`;
}

/** @param {Record<string, any>[]} alerts @returns {number} */
export const countAlerts = (alerts) => alerts.reduce((sum, alert) => sum + (alert.overflow?.keys.length ?? 1), 0);
