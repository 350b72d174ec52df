/** The health of one host: a timeline of it and its services, its metrics, and the hosts behind it. */
import { format, inWords } from "../base/days.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { number, t } from "../base/text.js";
import { State, STATES } from "../ui/format.js";
import { Metrics } from "../ui/metrics.js";
import { NotLoaded } from "../ui/placeholder.js";

/** @typedef {Record<string, any>} Item */

export const HOSTS = "/api/v1/hosts";
export const REFRESH_MS = 15_000;

const TIMELINE = "/api/v1/host-timeline";
const ROWS = 20;
const MAX_CHILDREN = 20;
const RANGES = [
  { label: "24 h", seconds: 86_400 },
  { label: "7 d", seconds: 7 * 86_400 },
  { label: "30 d", seconds: 30 * 86_400 },
];

/**
 * Returns the state of a host's own alarm, or else that of its worst service: a host with a problem is never green.
 * @param {Item} host @returns {number | null}
 */
export const shownState = ({ state, failing }) => state || (failing[0]?.state ?? state);

/** @param {{host: Item, short?: boolean}} props */
export function HostState({ host, short = false }) {
  const state = shownState(host);
  return html`<${StateOrNoData} state=${state} short=${short} />${state !== host.state && !short && html` <small>${t("in a service")}</small>`}`;
}

/** @param {{state: number | null, short?: boolean}} props `state` is null if no tool has reported yet */
export const StateOrNoData = ({ state, short = false }) =>
  state === null
    ? html`<span class="state no-data"><i class="mark"></i><span class=${short ? "hidden" : ""}>${t("No data")}</span></span>`
    : html`<${State} state=${state} short=${short} />`;

/** @param {{host: string}} props */
export function Health({ host }) {
  const [seconds, setSeconds] = useState(86_400);
  const [start, setStart] = useState(0);
  const { page, error } = usePage(TIMELINE, { host, from: `-${seconds}s`, start, limit: ROWS }, REFRESH_MS);
  /** @type {Item[]} */
  const rows = page?.data ?? [];
  const now = Date.now() / 1000;
  const axis = format(seconds > 86_400 ? { day: "numeric", month: "short" } : { hour: "2-digit", minute: "2-digit" });
  return html`<section class="health" aria-label=${t("Timeline")}>
    <header><h3>${t("Timeline")}</h3><div role="group" aria-label=${t("Range of the timeline")}>
      ${RANGES.map((range) => html`<button aria-pressed=${range.seconds === seconds} onClick=${() => setSeconds(range.seconds)}>${t(range.label)}</button>`)}</div></header>
    ${!page && html`<${NotLoaded} error=${error} />`}
    <ul>${rows.map((row) => html`<${TimelineRow} key=${row.entity_id} row=${row} since=${now - seconds} seconds=${seconds} />`)}</ul>
    ${
      page &&
      html`<p class="axis"><small>${axis.format((now - seconds) * 1000)}</small><small>${axis.format((now - seconds / 2) * 1000)}</small><small>${t("Now")}</small></p>
      <p class="legend"><i class="maintenance"></i><small>${t("Maintenance")}</small><i></i><small>${t("No data")}</small>
        ${rows.some((row) => !row.exact) && html`<i class="unread"></i><small>${t("History unavailable")}</small>`}</p>`
    }
    ${start > 0 && html`<button class="more" onClick=${() => setStart(start - ROWS)}>${t("Previous services")}</button>`}
    ${page?.next && html`<button class="more" onClick=${() => setStart(start + ROWS)}>${t("Next services")}</button>`}
  </section>
  <${Children} host=${host} />
  ${rows.map((row) => html`<${Metrics} key=${row.entity_id} query=${{ entity_id: row.entity_id, limit: 1 }} heading=${row.service ?? t("Host")} />`)}`;
}

/** @param {{row: Item, since: number, seconds: number}} props */
function TimelineRow({ row, since, seconds }) {
  const name = row.service ?? t("Host");
  const percent = (/** @type {number} */ length) => `${(100 * Math.max(0, length)) / seconds}%`;
  const bar = (/** @type {Item} */ { start, stop, state, maintenance }) =>
    html`<i class=${maintenance ? "maintenance" : STATES[state]} style=${{ left: percent(start - since), width: percent(stop - start) }}
      title=${`${maintenance ? t("Maintenance") : t(STATES[state] ?? "")}: ${inWords({ start, stop })}`}></i>`;
  const known = row.intervals.filter((/** @type {Item} */ each) => !each.no_data || each.maintenance);
  const problems = known.filter((/** @type {Item} */ each) => each.state && !each.maintenance).length;
  const note = !row.exact && t("Part of this history has expired, or took too long to read.");
  const unread = note && html`<i class="unread" style=${{ inset: 0 }} title=${note}></i>`;
  const summary = note || t("{count} period with a problem|{count} periods with a problem", { count: problems });
  return html`<li><span><${StateOrNoData} state=${row.state} short=${true} />
      <a href=${link({ entity_id: row.entity_id, show: "all", item: row.alarm_id ?? "" })} onClick=${follow} title=${name}>${name}</a></span>
    <div class="strip" role="img" aria-label=${summary}>${unread}${known.map(bar)}</div>
    ${row.output && html`<small>${row.output}</small>`}</li>`;
}

/** @param {{host: string}} props */
function Children({ host }) {
  const { page } = usePage(HOSTS, { parent: host, limit: MAX_CHILDREN }, REFRESH_MS);
  if (!page?.total) return "";
  const child = (/** @type {Item} */ { _id, name, ...health }) =>
    html`<li><${HostState} host=${health} short=${true} /><a href=${link({ screen: "hosts", item: _id })} onClick=${follow}>${name}</a></li>`;
  return html`<section class="children" aria-label=${t("Hosts behind it")}>
    <h3><a href=${link({ screen: "hosts", parent: host })} onClick=${follow}>${t("Hosts behind it")}</a> <small>${number(page.total)}</small></h3>
    <ul>${page.data.map(child)}</ul></section>`;
}
