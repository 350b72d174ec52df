/** What a window would cover, and when. */
import { post } from "../base/api.js";
import { inWords } from "../base/days.js";
import { html } from "../base/html.js";
import { number, t } from "../base/text.js";
import { ownZone, zones } from "../base/zones.js";
import { State } from "../ui/format.js";

/** @typedef {Record<string, any>} Window */

export const WINDOWS = "/api/v1/maintenance-windows";
const FEW = 5;
const NAMES = 20;

/**
 * Returns the first of many names.
 * @param {string[]} names @param {number} [total]
 */
export const someOf = (names, total = names.length) =>
  [...names.slice(0, NAMES), ...(total > NAMES ? [t("{count} more", { count: number(total - NAMES) })] : [])].join(", ");

/**
 * Returns the preview of a window, to be shown. Throws Problem.
 * @param {Window} window @param {any} [ifNotRunning] a warning to show if none of its periods is in progress
 */
export async function previewOf(window, ifNotRunning) {
  if (!window.hosts && !window.entities && !window.business_services && !window.pattern) return html`<p>${t("Name hosts or add a condition to see what the window covers.")}</p>`;
  const { data } = await post(`${WINDOWS}/preview`, window);
  const isRunning = data[0].periods[0]?.start <= Date.now() / 1000;
  return html`${!isRunning && ifNotRunning}<${Covered} ...${data[0]} /><${Periods} periods=${data[0].periods} zone=${zones().includes(window.timezone) ? window.timezone : ownZone()} />`;
}

/** @param {Record<string, any>} preview */
function Covered({ hosts, entities, alarms, behind, unknown, exact, not_excused: others }) {
  const count = (/** @type {number} */ total) => `${number(total)}${exact ? "" : "+"}`;
  return html`${unknown.total > 0 && html`<p class="error">${t("Not known, check the spelling: {names}", { names: someOf(unknown.names, unknown.total) })}</p>`}
    ${!entities && !alarms.total && exact && html`<p class="error">${t("The window covers nothing that is known today.")}</p>`}
    ${others?.total > 0 && html`<p class="error">${t("These business services share members with it, and are neither muted nor excused: {names}", { names: someOf(others.names, others.total) })}</p>`}
    <h3>${t("Hosts: {hosts}; with their services: {entities}", { hosts: count(hosts.total), entities: count(entities) })}</h3>
    <p>${someOf(hosts.names, hosts.total)}</p>
    <h3 class=${alarms.critical ? "error" : ""}>${t("Open alarms: {total}, critical: {critical}", { total: count(alarms.total), critical: count(alarms.critical) })}</h3>
    <ul>${alarms.items.slice(0, FEW).map((/** @type {any} */ each) => html`<li><${State} state=${each.state} short=${true} /> ${[each.component, each.resource].filter(Boolean).join(" / ")}</li>`)}
      ${alarms.total > FEW && html`<li><small>${t("{count} more", { count: count(alarms.total - FEW) })}</small></li>`}</ul>
    <h3>${t("Hosts behind it: {hosts}; services: {services}", { hosts: count(behind.hosts.total), services: count(behind.services.total) })}</h3>
    <p>${t("The window also mutes every alarm that is grouped under an alarm that it covers.")}</p>
    ${[behind.hosts, behind.services].map(({ names, total }) => total > 0 && html`<p>${someOf(names, total)}</p>`)}`;
}

/** @param {{periods: import("../base/days.js").Span[], zone?: string}} props the `zone` of the window, beside the reader's */
function Periods({ periods, zone = ownZone() }) {
  const isForeign = (/** @type {import("../base/days.js").Span} */ each) => inWords(each, zone) !== inWords(each);
  const own = (/** @type {import("../base/days.js").Span} */ each) => isForeign(each) && html`<br /><small>${ownZone()}: ${inWords(each)}</small>`;
  return html`<h3>${t("Next periods")} <small>${zone}</small></h3>
    ${periods.length ? html`<ul>${periods.map((each) => html`<li>${inWords(each, zone)}${own(each)}</li>`)}</ul>` : html`<p class="error">${t("None: the window has ended or is turned off.")}</p>`}`;
}
