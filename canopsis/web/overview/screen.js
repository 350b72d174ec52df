/** The overview: what needs attention now. With `board` in the address, it is a wall display. */
import { finishedActions } from "../alarms/actions.js";
import { PROBLEMS, screenCount } from "../alarms/count.js";
import { format } from "../base/days.js";
import { displayName } from "../base/directory.js";
import { html, useEffect, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { useReloadAfterUpgrade } from "../base/reload.js";
import { change, filterOf, follow, link, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { OpenIncidents } from "../incidents/links.js";
import { NotLoaded } from "../ui/placeholder.js";
import { Card, ProblemsCard, UNHANDLED } from "./cards.js";
import { DanglingReferences } from "./dangling.js";
import { NoFallback, SafetyCheck } from "./safety_check.js";
import { Trend } from "./trend.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {Record<string, string>} Filter */

const FAST_MS = 5000;
const SLOW_MS = 30_000;
const MAX_ROWS = 10;
const MAX_EXPANDED_ROWS = 1000;

/** @param {number} seconds */
const dayAndTime = (seconds) => format({ weekday: "short", hour: "2-digit", minute: "2-digit" }).format(seconds * 1000);

export function Overview() {
  const state = useStore(route);
  const filter = filterOf(state);
  const isFiltered = Object.keys(filter).length > 0;
  const [isExpanded, setExpanded] = useState(false);
  const problemRequest = usePage(PROBLEMS, { ...filter, limit: MAX_ROWS }, FAST_MS);
  const requests = [
    problemRequest,
    usePage("/api/v1/alarms", { ...filter, unnotified: true, limit: 0 }, FAST_MS),
    usePage("/api/v1/alarm-trend", filter, SLOW_MS),
    usePage("/api/v1/on-call", { limit: MAX_ROWS }, SLOW_MS),
    usePage("/api/v1/maintenance-windows", { when: "active", limit: MAX_ROWS }, SLOW_MS),
    usePage("/api/v1/silent-sources", {}, FAST_MS),
    usePage("/api/v1/safety-check", { ...filter, limit: isExpanded ? MAX_EXPANDED_ROWS : MAX_ROWS }, SLOW_MS),
    usePage("/api/v1/disk-shortages", {}, SLOW_MS),
  ];
  const [problems, unnotified, trend, duties, windows, silent, missed, shortages] = requests.map((each) => each.page);
  useEffect(() => finishedActions.watch(problemRequest.reload), []);
  useReloadAfterUpgrade(Boolean(state.board));
  useEffect(() => screenCount.set(isFiltered ? null : (problems?.total ?? null)), [problems, isFiltered]);
  useEffect(() => () => screenCount.set(null), []);

  const unhandled = { ...filter, ...UNHANDLED };
  const filterLabels = Object.entries(filter).map(([field, value]) => displayName(field, value));
  return html`<main class="overview problems-first ${state.board ? "wall" : ""}" tabindex="0">
    <div class="tools"><h1>${t("Overview")}</h1><span class="count">${filterLabels.join(", ")}</span>
      <button class="quiet" onClick=${() => change({ board: state.board ? "" : "1" })}>${t(state.board ? "Exit the wall board" : "Wall board")}</button></div>
    ${shortages?.data.map(shortageBanner)}
    ${!problems && html`<${NotLoaded} error=${problemRequest.error} />`}
    <${NoFallback} page=${missed} />
    <div class="open-incidents"><${OpenIncidents} /></div>
    <div class="tiles">
      ${
        problems &&
        html`<${Tile} label=${t("Unhandled problems")} count=${problems.total} tone=${worstOf(problems)} to=${unhandled}
        note=${t("{count} alarm|{count} alarms", { count: problems.alarms })} />`
      }
      ${unnotified && html`<${UnnotifiedTile} page=${unnotified} missed=${missed} filter=${filter} />`}
      ${
        silent &&
        html`<${Tile} label=${t("Silent sources")} count=${silent.total} tone="warning" to=${{ screen: "sources" }}
        note=${silent.data.map((/** @type {Item} */ source) => source.connector_name).join(", ")} />`
      }
      ${windows && html`<${Tile} label=${t("Running maintenance")} count=${windows.total} tone="planned" to=${{ screen: "maintenance" }} />`}
    </div>
    <div class="cards"><div>
      ${missed && html`<${SafetyCheck} page=${missed} onMore=${isExpanded ? null : () => setExpanded(true)} />`}
      ${problems && html`<${ProblemsCard} page=${problems} filter=${filter} />`}
      ${!state.board && !isFiltered && html`<${DanglingReferences} />`}
      ${trend && html`<section class="card"><h2>${t("Alarms in the last 24 hours")}</h2><${Trend} hours=${trend.data} /></section>`}
    </div><div>
      ${duties && html`<${Card} title=${t("On call now")} page=${duties} to=${{ screen: "on-call" }} empty=${t("There is no rota yet.")} row=${dutyRow} />`}
      ${windows && html`<${Card} title=${t("Running maintenance")} page=${windows} to=${{ screen: "maintenance" }} empty=${t("No maintenance is running.")} row=${windowRow} />`}
    </div></div>
  </main>`;
}

/** @param {Item} counts of causes by state */
const worstOf = (counts) => ["critical", "unknown", "warning"].find((state) => counts[state]) ?? "ok";

/** @param {{label: string, count: number, tone: string, to: Filter, note?: string}} props */
const Tile = ({ label, count, tone, to, note }) =>
  html`<a class="tile ${count ? tone : "calm"}" href=${link(to)} onClick=${follow}><span>${label}</span><b>${number(count)}</b><small>${note}</small></a>`;

/**
 * Counts the alarms that are marked "nobody notified" or listed by the safety check. Only a recent check makes it green.
 * @param {{page: Item, missed: Item | null, filter: Filter}} props
 */
function UnnotifiedTile({ page: { total: marked, exact }, missed, filter }) {
  const count = marked + (missed?.unmarked ?? 0);
  const isChecked = missed !== null && !missed.stale && exact !== false;
  const tone = count ? "critical" : isChecked ? "calm" : "unknown";
  const listed = missed?.total ? t("{count} listed below", { count: missed.total }) : "";
  // The alarm list has only the marked alarms.
  const target = marked || !missed?.total ? { href: link({ ...filter, unnotified: "true" }), onClick: follow } : { href: "#safety-check" };
  return html`<a class="tile ${tone}" ...${target}><span>${t("Nobody notified")}</span><b>${count || isChecked ? number(count) : "?"}</b>
    <small>${listed}</small></a>`;
}

/** @param {Item} shortage */
const shortageBanner = ({ member, free_mb: free, needed_mb: needed }) =>
  html`<p class="stale" role="alert">${t("The database is short of disk space: {member} has {free} MB free, and needs {needed} MB. Alarms and pages work, but metrics and unchanged results are not stored.", { member, free: number(free), needed: number(needed) })}</p>`;

/** @param {Item} duty */
const dutyRow = ({ rota, name, description, first, second, until }) =>
  html`<li><div><b class=${first ? "" : "error"}>${first?.name ?? t("Nobody")}</b><p>${second && t("second: {name}", { name: second.name })}</p></div>
    <small><a href=${link({ screen: "on-call", item: rota })} onClick=${follow}>${name || description || rota}</a>
      ${until && html`<span>${t("until {time}", { time: dayAndTime(until) })}</span>`}</small></li>`;

/** @param {Item} window */
const windowRow = ({ id, reason, description, hosts = [], next }) =>
  html`<li><div><a href=${link({ screen: "maintenance", item: id })} onClick=${follow}>${reason || description || id}</a><p>${hosts.join(", ")}</p></div>
    <small>${next?.stop ? t("until {time}", { time: dayAndTime(next.stop) }) : t("with no end")}</small></li>`;
