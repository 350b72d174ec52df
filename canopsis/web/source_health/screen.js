/** The sources: when each last sent, what became of its events, and what to do. */
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { brief, number, t } from "../base/text.js";
import { Moment } from "../ui/format.js";
import { NotLoaded } from "../ui/placeholder.js";
import { asSearchText } from "../ui/query.js";

/** @typedef {Record<string, any>} Item */

const REFRESH_MS = 10_000;
const MAX_ROWS = 100;

export function Sources() {
  const [search, setSearch] = useState("");
  const { page, error } = usePage("/api/v1/source-health", { search: asSearchText(search), limit: MAX_ROWS }, REFRESH_MS);
  const hidden = page ? page.total - page.data.length : 0;
  const empty = search ? t("No source matches.") : t("No events yet. Connect a tool under Settings › Set-up.");
  return html`<main class="source-health" tabindex="0">
    <div class="tools"><h1>${t("Sources")}</h1>${page && html`<span class="count">${number(page.total)}</span>`}
      <input type="search" aria-label=${t("Search")} placeholder=${t("Search")} value=${search}
        onInput=${(/** @type {any} */ event) => setSearch(event.currentTarget.value)} /></div>
    ${!page && html`<${NotLoaded} error=${error} />`}
    ${page?.total === 0 && html`<p class="empty">${empty}</p>`}
    ${page?.data.map((/** @type {Item} */ source) => html`<${Source} key=${source.id} source=${source} />`)}
    ${hidden > 0 && html`<p class="empty">${t("{count} more", { count: hidden })}</p>`}
  </main>`;
}

/** @param {{source: Item}} props */
function Source({ source }) {
  /** @type {Record<string, string[]>} */
  const states = {
    losing: ["critical", t("Losing failures")],
    silent: ["critical", t("Stopped sending")],
    warning: ["warning", source.read_error ? t("Alertmanager cannot be read") : t("Recent rejections")],
    ok: ["ok", t("OK")],
  };
  const [tone, label] = states[source.state] ?? [];
  /** @type {Item[]} */
  const outcomes = source.outcomes;
  /** @param {string} title @param {string[]} names */
  const figure = (title, names) => {
    const count = outcomes.filter((row) => names.includes(row.outcome)).reduce((sum, row) => sum + row.count, 0);
    return html`<span class="figure"><small>${title}</small>${number(count)}</span>`;
  };
  return html`<details class="card" open=${source.state !== "ok"}>
    <summary><span class="source-name"><b>${source.name}</b><span class="state ${tone}"><i class="mark"></i>${label}</span></span>
      <span class="figure"><small>${t("Last sent")}</small>${source.last_sent ? html`<${Moment} at=${source.last_sent} />` : "–"}</span>
      ${figure(t("Accepted events"), ["accepted"])}
      ${figure(t("Rejected events"), ["denied", "rejected", "dead_letter"])}
      ${figure(t("Ignored events"), ["late", "repeated"])}</summary>
    ${source.state === "silent" && html`<p class="advice">${t("Check that it runs and reaches this site. If it is gone for good, disable or delete its entity.")}</p>`}
    ${source.read_error && html`<p class="advice">${t("Its Alertmanager cannot be read, so new silences there mute nothing. Check the address.")} <span lang="en">${source.read_error}</span></p>`}
    ${outcomes.length === 0 && html`<p class="advice">${t("No events were counted in the last seven days.")}</p>`}
    ${outcomes.map((row) => html`<${Outcome} row=${row} alarmId=${row.is_losing && source.alarm_id} />`)}
  </details>`;
}

/** @param {{row: Item, alarmId: string | false | null}} props */
function Outcome({ row, alarmId }) {
  /** @type {Record<string, string[]>} */
  const texts = {
    accepted: [t("Accepted events")],
    denied: [t("Posts with a key that no longer works"), t("Give the tool a new key, of its own account. Then send the failure again.")],
    rejected: [t("Rejected events"), t("Correct what the source sends, or its mapper. Then send the failure again.")],
    dead_letter: [t("Dead letters"), t("Fix the cause, then replay the dead letters.")],
    late: [t("Ignored as late"), t("Correct the clock or the time zone of the source, unless it is resending old events.")],
    repeated: [t("Ignored as duplicates"), t("Give each event its own event_id, or send none. A retry needs no action.")],
  };
  const [title, advice] = texts[row.outcome] ?? [];
  const { sample } = row;
  return html`<div class="source-outcome ${row.is_losing ? "losing" : ""}">
    <div><h2>${title}</h2><small>${t("{total} since {time}", { total: number(row.count), time: brief(row.since) })}</small></div>
    <div>
      ${!sample && html`<p><small>${t("The sample is outside your scope.")}</small></p>`}
      ${sample && html`<p>${sample.text && html`<samp>${sample.text}</samp> `}<small><${Moment} at=${sample.received} /></small></p>`}
      ${sample?.reason && html`<p lang="en">${sample.reason}</p>`}
      ${advice && html`<p><b>${advice}</b> ${alarmId && html`<a href=${link({ item: alarmId })} onClick=${follow}>${t("Open the alarm")}</a>`}</p>`}
    </div></div>`;
}
