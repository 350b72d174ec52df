/** How values of the API are shown. */
import { displayName } from "../base/directory.js";
import { html } from "../base/html.js";
import { exact, locale, number, relative, t, title } from "../base/text.js";

export const STATES = ["ok", "warning", "critical", "unknown"];
export const STATUSES = ["off", "ongoing", "stealthy", "flapping", "cancelled", "no events"];
/**
 * Returns the status of an alarm in a word; one that is off is OK again.
 * @param {number} status
 */
export const statusOf = (status) => (status ? t(STATUSES[status] ?? "") : t("ok"));
/** How bad each state is. */
export const RANK = [0, 1, 3, 2];

/** What notifications have done about a problem. */
export const PROBLEM_STATES = [
  { name: "waiting", label: "Waiting" },
  { name: "paged", label: "Paged" },
  { name: "muted", label: "Muted" },
  { name: "not_notified", label: "Not notified" },
];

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
 * Returns how long something lasted, in its two largest units.
 * @param {number} seconds
 */
export function lasted(seconds) {
  const whole = Math.max(0, Math.round(seconds));
  /** @type {[string, number][]} */
  const parts = [["day", Math.floor(whole / 86400)], ["hour", Math.floor(whole / 3600) % 24], ["minute", Math.floor(whole / 60) % 60], ["second", whole % 60]];
  const first = whole ? parts.findIndex(([, count]) => count) : parts.length - 1;
  return parts.slice(first, first + 2).filter(([, count], place) => count || !place).map(([unit, count]) => count.toLocaleString(locale(), { style: "unit", unit, unitDisplay: "narrow" })).join(" ");
}

/**
 * Returns the seconds since the epoch if a field is a moment, else null.
 * @param {string} name @param {any} value @returns {number | null}
 */
export function momentOf(name, value) {
  if (typeof value === "number") return SECONDS.test(name) && value > 1e8 ? value : null;
  return typeof value === "string" && DATE.test(value) ? Date.parse(value) / 1000 : null;
}

/**
 * Returns the total of a list. A count that ran out of time is only a lower bound, so it is never shown as zero.
 * @param {{total: number, exact?: boolean}} page
 */
export const totalOf = ({ total, exact }) => (exact !== false ? number(total) : total ? `${number(total)}+` : "?");

/** @param {string} id @returns {string} the names in an id, as in `web1/disk` */
export const nameOf = (id) => id.slice(id.indexOf(":") + 1).replace(/%2F|%25/g, decodeURIComponent);

/** @param {any} value @returns {string} */
export function inOneLine(value) {
  if (Array.isArray(value)) return value.map(inOneLine).join(", ");
  if (typeof value !== "object" || value === null) return String(value ?? t("(none)"));
  return `(${Object.entries(value).map(([name, each]) => `${name}: ${inOneLine(each)}`).join(", ")})`;
}

/**
 * Shows a value of a list or of a thing.
 * @param {string} name @param {any} value
 * @returns {any}
 */
export function shown(name, value) {
  if (value === null || value === undefined || value === "") return "";
  if (name === "state" && typeof value === "number") return html`<${State} state=${value} />`;
  if (typeof value === "boolean") return t(value ? "yes" : "no");
  const moment = momentOf(name, value);
  if (moment !== null) return html`<${Moment} at=${moment} />`;
  if (typeof value === "number") return name === "port" ? String(value) : number(value);
  if (typeof value !== "string") return inOneLine(value);
  return name === "entity_id" ? nameOf(value) : displayName(name, value);
}

const INFO = "infos.";

/** @param {string} text */
export const capitalised = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {string} field */
export const fieldTitle = (field) => (field.startsWith(INFO) ? field.slice(INFO.length) : title(field));
