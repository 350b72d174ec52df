/** The title of a group of similar alerts, which takes the place of the host and the service in the group's line. */
import { html } from "../../base/html.js";
import { groupTitle, hostLabel, outputText, serviceLabel } from "../naming.js";

/** @typedef {import("../columns.js").Column} Column */

const SHARED_COLUMNS = ["resource", "output"];

/**
 * Returns the columns that the title's cell spans: the host, and the service and the output if they come next.
 * @param {Column[]} columns
 */
export function titleColumns(columns) {
  const start = columns.findIndex((column) => column.name === "component");
  const end = columns.findIndex((column, index) => index > start && !SHARED_COLUMNS.includes(column.name));
  return start < 0 ? [] : columns.slice(start, end < 0 ? undefined : end);
}

/** @param {{alarm: import("../model/alarm_set.js").Row, columns: Column[], tags: any}} props `columns` are those that it spans */
export function TitleCell({ alarm, columns, tags }) {
  const { title } = alarm.followers;
  // The alarm that heads the line has no other row, so its output comes with its name.
  const name = title.name && !title.host ? hostLabel(alarm) : `${hostLabel(alarm)} ${serviceLabel(alarm)}`;
  const output = columns.some((column) => column.name === "output") && `${name}: ${outputText(alarm)}`;
  return html`<span role="gridcell" class="group-title" aria-colspan=${columns.length} style=${{ "--span": columns.length }}>
    <b title=${groupTitle(title)}>${groupTitle(title)}</b>${(tags || output) && html`<span>${tags}${output}</span>`}</span>`;
}
