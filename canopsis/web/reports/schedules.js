/** The schedules that mail reports. */
import { get, post } from "../base/api.js";
import { operation, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { worded } from "../forms/control.js";
import { List } from "../lists/list.js";
import { withUsualFirst } from "../lists/schemas.js";
import { complain, say } from "../ui/toast.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {import("../base/document.js").Schema} Schema */

const SEND = "/api/v1/report-schedules/{rule_id}/send";

/** @type {import("../lists/table.js").Cells} */
const CELLS = { every: (schedule) => worded("every", schedule.every) };

/** @param {{screen: import("../base/route.js").Screen}} props */
export const ReportSchedules = ({ screen }) => html`<${List} screen=${screen} cells=${CELLS} about=${About} />`;

/** @param {{item: Item}} props */
function About({ item }) {
  const send = () => post(placeOf(SEND, item.id)).then(() => say({ text: t("The last report will be mailed in a moment.") }), complain);
  return html`<p class="actions">
    ${may(operation("POST", SEND)) && html`<button onClick=${send}>${t("Send now")}</button>`}
    <a href=${link({ screen: "notifications", rule: `report:${item.id}` })} onClick=${follow}>${t("Sent notifications")}</a></p>`;
}

/** @param {Schema} schema @returns {Schema} */
export function formOf(schema) {
  const subjects = { team: {}, site: { suggested: async () => (await get("/api/v1/report/subjects")).data[0].site }, business_service: {} };
  const formats = { description: "", items: { type: "string", enum: ["pdf", "csv", "json"] }, default: ["pdf"] };
  return withUsualFirst(schema, { id: {}, to: { items: { type: "string" } }, every: {}, ...subjects, formats, language: {}, people: {} });
}
