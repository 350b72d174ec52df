/** The health of a business service or of a member, in words and as a state with its marks. */
import { html } from "../base/html.js";
import { locale, t } from "../base/text.js";
import { conditionsInWords } from "../rules/conditions.js";
import { State, STATES } from "../ui/format.js";

/** @typedef {Record<string, any>} Health */

export const BUSINESS_SERVICES = "/api/v1/business-services";
export const SLA = "/api/v1/sla";
export const REFRESH_MS = 5000;

const MAX_NAMED = 3;

const NO_DATA = [
  { name: "silent", label: "Its source is silent." },
  { name: "missing", label: "It is disabled, deleted or has never been checked." },
  { name: "empty", label: "Nothing meets these conditions." },
  { name: "cycle", label: "It contains itself." },
  { name: "too_few", label: "It has fewer members than it needs." },
  { name: "members", label: "The state of some members is not known." },
  { name: "not_evaluated", label: "Canopsis was not evaluating it." },
];

/** @param {string} id */
export const pathOf = (id) => `${BUSINESS_SERVICES}/${encodeURIComponent(id)}`;

/** @param {Health} health */
export const whyNoData = ({ no_data: reason }) => t(NO_DATA.find((each) => each.name === reason)?.label ?? "");

/** @param {Health} member */
export const memberName = ({ name, no_data: reason }) => (reason === "empty" ? conditionsInWords(JSON.parse(name)) : name);

/** @param {Health} health */
export const membersOk = ({ total, failing }) =>
  t("{ok} of {count} member OK|{ok} of {count} members OK", { ok: total - failing, count: total });

/**
 * Returns the names of the first members that cause a state.
 * @param {Health[]} members
 */
export function causesInWords(members) {
  const names = members.filter((each) => each.is_cause).map(memberName);
  return names.slice(0, MAX_NAMED).join(", ") + (names.length > MAX_NAMED ? ", …" : "");
}

/**
 * Returns the class that colours a tile.
 * @param {Health | null} health
 */
export function toneOf(health) {
  if (!health || health.no_data) return "";
  if (health.excused) return "planned";
  return health.state ? STATES[health.state] : "calm";
}

/** @param {{health: Health | null, short?: boolean}} props `health` is null until it is first evaluated */
export function HealthState({ health, short = false }) {
  if (health && !health.no_data) return html`<${State} state=${health.state} short=${short} />`;
  return html`<span class="state no-data"><i class="mark"></i><span class=${short ? "hidden" : ""}>${t("No data")}</span></span>`;
}

/** @param {{health: Health | null}} props */
export function HealthMarks({ health }) {
  if (!health) return "";
  return html`${health.maintenance && html`<span class="tag planned">${health.excused ? t("in maintenance") : t("muted, not excused")}</span>`}
    ${health.handled && html`<span class="tag">${t("handled")}</span>`}
    ${health.redundancy_lost && html`<span class="tag at-risk">${t("redundancy lost")}</span>`}`;
}

/**
 * Formats a percentage of the API. It has three decimals and is already rounded, so it is not rounded again.
 * @param {number | null} value
 */
export const percent = (value) =>
  value === null ? t("No data") : (value / 100).toLocaleString(locale(), { style: "percent", maximumFractionDigits: 4 });
