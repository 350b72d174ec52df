/** The hosts with their health, as a list or as a tree of parents. */
import { teamName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { change, filterBy, filterOf, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { Detail } from "../entities/detail.js";
import { HOSTS, HostState, REFRESH_MS, shownState } from "../entities/health.js";
import { ExportButton, loadAll } from "../lists/csv.js";
import { STATES } from "../ui/format.js";
import { useKeys } from "../ui/keys.js";
import { Empty, NoMatch, NotLoaded } from "../ui/placeholder.js";
import { Search } from "../ui/search.js";

/** @typedef {Record<string, any>} Host */
/** @typedef {import("../base/api.js").Query} Query */

const PAGE_SIZE = 100;

export function Hosts() {
  const state = useStore(route);
  const filter = filterOf(state);
  const [revision, setRevision] = useState(0);
  const isTree = state.mode === "tree";
  // A search in the tree shows the hosts that it finds, each with its own branch.
  const query = isTree && !Object.keys(filter).length ? { root: true } : filter;
  useKeys(() => [{ key: "Escape", label: t("Close"), act: () => change({ item: "" }) }]);
  const onlyProblems = filter.problems === "true";
  return html`<main class="things hosts ${state.item ? "open" : ""}">
    <div class="tools"><h1>${t("Hosts")}</h1>
      <${Search} parameters=${operation("GET", HOSTS)?.parameters ?? []} filter=${filter} change=${filterBy} />
      <span class="count"></span>
      <button aria-pressed=${onlyProblems} onClick=${() => change({ problems: onlyProblems ? "" : "true" })}>${t("Only problems")}</button>
      <div class="switch" role="group" aria-label=${t("Display")}>
        <button aria-pressed=${!isTree} onClick=${() => change({ mode: "" })}>${t("List")}</button>
        <button aria-pressed=${isTree} onClick=${() => change({ mode: "tree" })}>${t("Tree")}</button></div>
      <${ExportButton} name="hosts" table=${async () => tableOf(await loadAll(HOSTS, filter))} />
    </div>
    <section class="list" tabindex="0" aria-label=${t("Hosts")}>
      <table aria-label=${t("Hosts")}>
        <thead><tr>${[t("Host"), t("State"), t("Services"), t("Team"), t("Parents")].map((title) => html`<th scope="col">${title}</th>`)}</tr></thead>
        <tbody><${HostRows} key=${JSON.stringify([query, revision])} query=${query} depth=${isTree ? 0 : -1} /></tbody>
      </table>
    </section>
    ${state.item && html`<${Detail} key=${state.item} id=${state.item} done=${() => setRevision(revision + 1)} />`}
  </main>`;
}

/**
 * One page of hosts, followed by a button for the next.
 * @param {{query: Query, depth: number, start?: number}} props `depth` is the level in the tree, or -1 in the list
 */
function HostRows({ query, depth, start = 0 }) {
  const { page, error } = usePage(HOSTS, { ...query, start, limit: PAGE_SIZE }, REFRESH_MS);
  const [showsNext, setShowsNext] = useState(false);
  const wide = (/** @type {any} */ content) => html`<tr><td colspan="5">${content}</td></tr>`;
  if (!page) return wide(html`<${NotLoaded} error=${error} />`);
  if (!page.total) {
    const isSearched = !query.root && Object.keys(query).length > 0;
    const advice = query.root
      ? t("No host has a parent yet. Import them, or edit a host.")
      : t("Hosts appear with their first event. You can also import them.");
    return wide(isSearched ? html`<${NoMatch} />` : html`<${Empty} help="hosts.md">${advice}<//>`);
  }
  const remaining = t("{count} more", { count: page.total - start - page.data.length });
  return html`${page.data.map((/** @type {Host} */ host) => html`<${HostRow} key=${host._id} host=${host} depth=${depth} />`)}
    ${page.next && (showsNext ? html`<${HostRows} query=${query} depth=${depth} start=${page.next} />` : wide(html`<button class="more" onClick=${() => setShowsNext(true)}>${remaining}</button>`))}`;
}

/** @param {{host: Host, depth: number}} props */
function HostRow({ host, depth }) {
  const isSmallRoot = depth === 0 && host.children <= 10;
  const [isOpen, setOpen] = useState(isSmallRoot);
  const isBranch = depth >= 0 && host.children > 0;
  const toggle = (/** @type {Event} */ event) => {
    event.stopPropagation();
    setOpen(!isOpen);
  };
  const expander = isBranch
    ? html`<button class="expander" aria-expanded=${isOpen} aria-label=${t("Hosts behind {name}", host)} onClick=${toggle}></button>`
    : depth >= 0 && html`<span class="expander"></span>`;
  return html`<tr class="${route.value.item === host._id ? "at" : ""} ${host.enabled ? "" : "off"}" onClick=${() => change({ item: host._id })}>
      <td data-column="name"><div style=${{ paddingLeft: `${Math.max(depth, 0) * 1.3}rem` }}>${expander}<button>${host.name}</button>
        ${host.children > 0 && html`<small>${t("{count} behind it", { count: host.children })}</small>`}</div></td>
      <td data-column="state" title=${host.output}>${host.enabled ? html`<${HostState} host=${host} />` : t("Disabled")}</td>
      <td data-column="services"><${Services} host=${host} /></td>
      <td data-column="team">${teamName(host.team)}</td>
      <td data-column="parents">${host.parents.join(", ")}</td>
    </tr>
    ${isBranch && isOpen && html`<${HostRows} query=${{ parent: host.name }} depth=${depth + 1} />`}`;
}

/** @param {{host: Host}} props */
function Services({ host: { services, failing, maintenance } }) {
  const unnamed = services.warning + services.critical + services.unknown - failing.length;
  const chip = (/** @type {Host} */ { name, state }) =>
    html`<span class="service ${STATES[state]}"><i class="mark"></i>${name}<span class="hidden"> ${t(STATES[state] ?? "")}</span></span>`;
  return html`${maintenance && html`<span class="tag planned">${t("maintenance")}</span>`}${failing.map(chip)}
    ${unnamed > 0 && html`<span class="service">+${number(unnamed)}</span>`}
    ${services.ok > 0 && html`<span class="service ok"><i class="mark"></i>${t("{count} OK", { count: services.ok })}</span>`}`;
}

/** @param {Host} host */
function stateInWords(host) {
  if (!host.enabled) return t("Disabled");
  const state = shownState(host);
  return state === null ? t("No data") : t(STATES[state] ?? "");
}

/** @param {Host[]} hosts */
function tableOf(hosts) {
  const header = [t("Host"), t("State"), ...STATES.map((state) => `${t("Services")}: ${t(state)}`), t("Team"), t("Parents")];
  const row = (/** @type {Host} */ host) => [
    host.name,
    stateInWords(host),
    ...STATES.map((state) => host.services[state]),
    teamName(host.team),
    host.parents.join(", "),
  ];
  return [header, ...hosts.map(row)];
}
