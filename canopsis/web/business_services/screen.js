/** The business services as a tree with their recent history, those with a problem first. */
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { change, filterBy, filterOf, follow, link, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { lasted, RANK } from "../ui/format.js";
import { useKeys } from "../ui/keys.js";
import { ManualLink } from "../ui/manual_link.js";
import { NotLoaded } from "../ui/placeholder.js";
import { Search } from "../ui/search.js";
import { complain } from "../ui/toast.js";
import { Details, mayEdit } from "./details.js";
import { askForNew } from "./editor.js";
import { availabilityInWords, measuredPeriod, resultInWords } from "./figures.js";
import { BUSINESS_SERVICES, causesInWords, HealthMarks, HealthState, membersOk, REFRESH_MS, SLA, toneOf, whyNoData } from "./health.js";
import { HistoryLegend, RowHistory } from "./history.js";
import { askForImport } from "./import.js";
import { arrangeAsTree } from "./nesting.js";
import { askWhatIf } from "./what_if.js";

/** @typedef {Record<string, any>} Service */

const PAGE_SIZE = 100;
const MAX_TILES = 1000;
const SLA_REFRESH_MS = 60_000;

export function BusinessServices() {
  const state = useStore(route);
  const { at = "", ...filter } = filterOf(state);
  const [revision, setRevision] = useState(0);
  const changed = () => setRevision((before) => before + 1);
  const created = (/** @type {string} */ id) => {
    change({ item: id, at: "" });
    changed();
  };
  useKeys(() => [{ key: "Escape", label: t("Close"), act: () => change({ item: "", at: "" }) }]);
  return html`<main class="things weather ${state.item ? "open" : ""}">
    <div class="tools"><h1>${t("Business services")}</h1>
      <${Search} parameters=${operation("GET", BUSINESS_SERVICES)?.parameters ?? []} filter=${filter} change=${filterBy} />
      <span class="count"></span>
      <button onClick=${() => askWhatIf()}>${t("What if a host fails?")}</button>
      ${
        mayEdit() &&
        html`<button onClick=${() => askForImport(changed)}>${t("Import")}</button>
        <button class="main" onClick=${() => askForNew(created).catch(complain)}>${t("New")}</button>`
      }
    </div>
    <${Weather} key=${JSON.stringify([filter, revision])} filter=${filter} />
    ${state.item && html`<${Details} key=${`${state.item} ${revision}`} id=${state.item} at=${at} changed=${changed} />`}
  </main>`;
}

/** @param {{filter: Record<string, string>}} props */
function Weather({ filter }) {
  const [limit, setLimit] = useState(PAGE_SIZE);
  const failing = usePage(BUSINESS_SERVICES, { ...filter, problems: true, limit }, REFRESH_MS);
  const others = usePage(BUSINESS_SERVICES, { ...filter, problems: false, limit }, REFRESH_MS);
  const figures = new Map(usePage(SLA, {}, SLA_REFRESH_MS).page?.data.map((/** @type {Service} */ each) => [each.business_service, each]));
  const error = failing.error || others.error;
  // Wait for both lists: showing only the healthy services would hide an outage.
  const isLoaded = Boolean(failing.page && others.page);
  const pages = [filter.problems !== "false" && failing.page, filter.problems !== "true" && others.page];
  // The two lists are read at slightly different times, so one business service can be in both.
  /** @type {Map<string, Service>} */
  const byId = new Map(pages.flatMap((page) => (page ? page.data : [])).map((each) => [each.id, each]));
  const services = [...byId.values()].sort((one, other) => urgency(other) - urgency(one));
  const hidden = pages.reduce((count, page) => count + (page ? page.total - page.data.length : 0), 0);
  const more = limit < MAX_TILES ? html`<button class="more" onClick=${() => setLimit(MAX_TILES)}>${t("Show more")}</button>` : "";
  const rows = arrangeAsTree(services).map(
    ({ service, depth }) => html`<li key=${service.id} aria-level=${depth + 1} style=${{ "--depth": String(depth) }}>
      <${Tile} service=${service} figures=${figures.get(service.id)} /></li>`,
  );
  return html`<section class="list" tabindex="0" aria-label=${t("Business services")}>
    ${!isLoaded && html`<${NotLoaded} error=${error} />`}
    ${isLoaded && rows.length > 0 && html`<${HistoryLegend} /><ul class="service-tree">${rows}</ul>`}
    ${hidden > 0 && html`<p class="fine">${t("{count} more", { count: hidden })} ${more}</p>`}
    ${
      isLoaded &&
      !services.length &&
      html`<p class="empty">${Object.keys(filter).length ? t("Nothing to show.") : t("A business service, such as a shop, is made of hosts and services. It has a state, an alarm and an SLA of its own.")}
        ${" "}<${ManualLink} page="business-services.md">${t("See the manual")}<//></p>`
    }
  </section>`;
}

/** @param {Service} service */
function urgency({ health }) {
  if (!health) return 0;
  const severity = health.excused ? 0 : (RANK[health.state] ?? 0);
  return 4 * severity + 2 * Number(health.redundancy_lost) + Number(health.maintenance);
}

/** @param {{service: Service, figures?: Record<string, any>}} props */
function Tile({ service: { id, name, health, since }, figures }) {
  const why = !health ? t("Not evaluated yet.") : causesInWords(health.members) || (health.no_data ? whyNoData(health) : membersOk(health));
  const month =
    figures &&
    `${availabilityInWords(figures)} ${measuredPeriod(figures)}${figures.met === false || figures.at_risk ? ` · ${resultInWords(figures)}` : ""}`;
  return html`<a class="tile ${toneOf(health)}" href=${link({ ...route.value, item: id, at: "" })} onClick=${follow}
      aria-current=${route.value.item === id ? "true" : undefined}>
    <h2>${name || id}</h2>
    <p><${HealthState} health=${health} /> ${health?.state > 0 && html`<small>${lasted(Date.now() / 1000 - since)}</small>`} <${HealthMarks} health=${health} /></p>
    <small title=${why}>${why}</small>
    <${RowHistory} key=${health?.state} id=${id} />
    <small class=${figures?.met === false ? "error" : ""}>${month}</small>
  </a>`;
}
