/** How values of the API are shown. */
import { html } from "../base/html.js";
import { exact, number, relative, t } from "../base/text.js";

export const STATES = ["ok", "warning", "critical", "unknown"];
export const STATUSES = ["off", "ongoing", "stealthy", "flapping", "cancelled", "no events"];
/**
 * Returns the status of an alarm in a word; one that is off is OK again.
 * @param {number} status
 */
export const statusOf = (status) => (status ? t(STATUSES[status] ?? "") : t("ok"));
/** How bad each state is. */
export const RANK = [0, 1, 3, 2];

const SECONDS = /^(t|at|timestamp|created|updated|last_event|resolved|until|wake_at|silent_since|sent_timestamp|last_used|expires)$/;
const DATE = /^\d{4}-\d\d-\d\dT\d\d:\d\d/;

/**
 * A state: a shape, a colour and a word.
 * @param {{state: number, short?: boolean}} props
 */
export const State = ({ state, short = false }) =>
  html`<span class="state ${STATES[state] ?? ""}"><i class="mark"></i><span class=${short ? "hidden" : ""}>${t(STATES[state] ?? "")}</span></span>`;

/**
 * A moment: how long ago, exactly in its title.
 * @param {{at: number}} props seconds since the epoch
 */
export const Moment = ({ at }) => html`<time title=${exact(at)}>${relative(at)}</time>`;

/**
 * Shows a value of a list or of a thing.
 * @param {string} name @param {any} value
 * @returns {any}
 */
export function shown(name, value) {
  if (value === null || value === undefined || value === "") return "";
  if (name === "state" && typeof value === "number") return html`<${State} state=${value} />`;
  if (typeof value === "boolean") return t(value ? "yes" : "no");
  if (typeof value === "number") return SECONDS.test(name) && value > 1e8 ? html`<${Moment} at=${value} />` : number(value);
  if (typeof value === "string") return DATE.test(value) ? html`<${Moment} at=${Date.parse(value) / 1000} />` : value;
  if (Array.isArray(value) && value.every((each) => typeof each !== "object")) return value.join(", ");
  return JSON.stringify(value);
}
