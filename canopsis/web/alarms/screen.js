/** The screen of alarms. */
import { get } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useLayoutEffect, useMemo, useState } from "../base/html.js";
import { loadModule, useLoaded } from "../base/loading.js";
import { me } from "../base/me.js";
import { prefer, prefs } from "../base/prefs.js";
import { change, filterBy, filterOf, route } from "../base/route.js";
import { Store, useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { ExportButton } from "../lists/csv.js";
import { useKeys } from "../ui/keys.js";
import { Menu } from "../ui/menu.js";
import { NotLoaded } from "../ui/placeholder.js";
import { Search } from "../ui/search.js";
import { complain } from "../ui/toast.js";
import { act, actions, loadMaintenance } from "./actions.js";
import { Badge } from "./badge.js";
import { Board } from "./board.js";
import { causeOf, countProblems, isFolded } from "./causes/folding.js";
import { switchFolding } from "./causes/parts.js";
import { chosen } from "./columns.js";
import { screenCount } from "./count.js";
import { tableOf } from "./export.js";
import { counted, Facets } from "./facets.js";
import { INFO, infosOf } from "./fields.js";
import { GroupBy } from "./groups.js";
import { selectAll, shortcuts } from "./keys.js";
import { Columns } from "./layout.js";
import { Live, MOST } from "./live.js";
import { alertOf, choose } from "./notice.js";
import { Rows } from "./rows.js";
import { AlarmList, isOwn, OWN_CONNECTOR } from "./model/alarm_list.js";
import { optionsOf } from "./model/list_options.js";
import { findProblems } from "./model/problems.js";
import { Selection } from "./model/selection.js";
import { DEFAULT_SORT } from "./model/sorting.js";
import { Summary } from "./summary.js";
import { UnnotifiedBanner } from "./unnotified.js";
import { isDense, Views } from "./views.js";
import { Welcome } from "./welcome.js";

/** The module of the details, once it is loaded. */
const detailModule = new Store(/** @type {typeof import("./detail.js") | null} */ (null));

const loadDetail = async () => detailModule.set(await loadModule(import("./detail.js")));

export function Alarms() {
  const state = useStore(route);
  const { follow, facets } = useStore(prefs);
  const { list, selection } = useMemo(() => {
    const made = new AlarmList();
    return { list: made, selection: new Selection(made) };
  }, []);
  // The list reads every alarm and folds them itself: its counters and filters count them all.
  const { sort = DEFAULT_SORT, fold: _, ...filter } = filterOf(state);
  const asked = JSON.stringify(filter);
  useEffect(() => {
    list.reset();
    selection.clear();
    const live = new Live(list, JSON.parse(asked));
    live.start();
    return () => live.stop();
  }, [asked]);
  const options = optionsOf(state, { hasScope: Boolean(me.value?.bounded.includes("alarms:read")), alwaysMoves: follow });
  useEffect(() => list.configure(options), [JSON.stringify(options)]);
  useEffect(() => {
    const stop = list.tally.watch(() => screenCount.set(list.options.isUnfiltered && list.tally.value ? countProblems(list.tally.value) : null));
    return () => (stop(), screenCount.set(null));
  }, []);
  useEffect(() => {
    if (state.board) return undefined;
    const stop = list.tally.watch(() => {
      if (!list.tally.value) return;
      stop();
      // Load these once the list is complete, so that a click or a shortcut does not wait. A failure is reported on first use.
      Promise.allSettled([loadDetail(), loadMaintenance()]);
    });
    return stop;
  }, [state.board]);
  useLayoutEffect(() => {
    const follow = () => selection.setOpened(route.value.item ?? "");
    follow();
    return route.watch(follow);
  }, []);
  useKeys(() => shortcuts(list, selection));

  const columns = chosen(state.columns);
  const rows = html`<${Rows} list=${list} selection=${selection} columns=${columns} sort=${sort} dense=${isDense(state) && !state.board} />`;
  if (state.board) return html`<${Board} list=${list}>${rows}<//>`;
  return html`<main class="alarms ${state.item ? "open" : ""} ${facets ? "" : "wide"}">
    <h1 class="hidden">${t("Alarms")}</h1>
    <${Tools} list=${list} filter=${filter} sort=${sort} />
    ${facets && html`<${Facets} list=${list} filter=${filter} change=${(/** @type {any} */ found) => filterBy(withSort(found, sort))} />`}
    <section class="list">
      <${UnnotifiedBanner} list=${list} />
      <div class="below-banner">
        <${News} list=${list} />
        ${rows}
        <${Nothing} list=${list} filtered=${asked !== "{}"} />
      </div>
      <${Chosen} list=${list} selection=${selection} />
    </section>
    ${state.item && html`<${Opened} list=${list} selection=${selection} id=${state.item} />`}
  </main>`;
}

Alarms.Badge = Badge;
Alarms.awaitsNames = true;

/**
 * Returns a filter with how the list is shown, which a search does not change.
 * @param {Record<string, string>} filter @param {string} sort
 */
const withSort = (filter, sort) => ({ fold: route.value.fold ?? "", ...filter, ...(sort !== DEFAULT_SORT && { sort }) });

/** @param {{list: AlarmList, filter: Record<string, string>, sort: string}} props */
function Tools({ list, filter, sort }) {
  const { follow, facets } = useStore(prefs);
  const dense = isDense(useStore(route));
  const alert = alertOf(filter);
  const parameters = operation("GET", "/api/v1/alarms")?.parameters ?? [];
  const seen = (/** @type {string} */ name) => (name === `${INFO}NAME` ? infosOf(list.tally.value) : counted(list.value, name).map(([value]) => value));
  const narrow = (/** @type {Record<string, string>} */ found) => filterBy(withSort(found, sort));
  const tick = (/** @type {string} */ label, /** @type {boolean} */ on, /** @type {() => void} */ press) =>
    html`<label><input type="checkbox" checked=${on} onChange=${press} /> ${label}</label>`;
  return html`<div class="tools">
    <${Summary} list=${list} filter=${filter} change=${narrow} />
    <${Search} parameters=${parameters} filter=${filter} change=${narrow} seen=${seen} />
    <${Refused} list=${list} />
    <${Views} />
    <${Menu} label=${t("Display")} plain=${true}>
      ${tick(t("Move rows even while I work in the list"), follow, () => prefer({ follow: !follow }))}
      ${tick(t("One line for each problem"), isFolded(route.value), switchFolding)}
      ${tick(t("Compact rows"), dense, () => (prefer({ dense: !dense }), change({ dense: "" }, { replace: true })))}
      ${tick(t("Filter panel"), facets, () => prefer({ facets: !facets }))}
      ${tick(t("Notify me of new alarms"), alert !== "", () => choose(filter, alert ? "" : "notice"))}
      ${tick(t("Play a sound"), alert === "sound", () => choose(filter, alert === "sound" ? "notice" : "sound"))}
      <hr /><${GroupBy} list=${list} />
      <hr /><${Columns} list=${list} />
      <hr /><${Handover} list=${list} /><${Export} list=${list} />
      <button onClick=${() => change({ board: "1", item: "" })}>${t("Wall board")}</button>
    <//>
  </div>`;
}

/** @param {{list: AlarmList}} props */
function Handover({ list }) {
  const isComplete = useStore(list.tally) !== null;
  const show = async () => (await loadModule(import("./handover.js"))).showHandover(list);
  return html`<button disabled=${!isComplete} onClick=${() => show().catch(complain)}>${t("Handover report")}</button>`;
}

/** @param {{list: AlarmList}} props */
function Export({ list }) {
  const rows = useStore(list.tally);
  return rows && html`<${ExportButton} name="alarms" table=${async () => (list.settle(), tableOf(list.value))} />`;
}

/** @param {{list: AlarmList}} props */
function Refused({ list }) {
  useStore(list);
  return list.loading.rejection && html`<p class="refused" role="alert">${list.loading.rejection}</p>`;
}

/**
 * What came and went while the rows stood still.
 * @param {{list: AlarmList}} props
 */
function News({ list }) {
  useStore(list);
  const { added: fresh, removed: gone } = list.pendingLines;
  const more = list.alarms.byId.size >= MOST && list.loading.total > MOST;
  return html`<div class="news" role="status">
    ${(fresh > 0 || gone > 0) && html`<button onClick=${() => list.settle()}>${t("{fresh} new, {gone} gone", { fresh: number(fresh), gone: number(gone) })} <kbd>n</kbd></button>`}
    ${more && html`<p>${t("Only the first {most} alarms are shown: refine the search.", { most: number(MOST) })}</p>`}
  </div>`;
}

/** @param {{list: AlarmList, filtered: boolean}} props */
function Nothing({ list, filtered }) {
  const rows = useStore(list);
  const [ever, setEver] = useState(true);
  // The welcome covers the rows, so it may hide only the test alarm of a deployment, and none of `canopsis check`.
  const looks = list.loading.isComplete && !filtered && rows.every((row) => isOwn(row) && row.connector_name === "smoke");
  useEffect(() => {
    const count = (/** @type {string} */ connector) => get("/api/v1/alarms", { show: "all", limit: 1, connector });
    if (looks) Promise.all([count(""), count(OWN_CONNECTOR)]).then(([all, own]) => setEver(all.total > own.total), () => setEver(true));
  }, [looks]);
  if (looks && !ever) return html`<${Welcome} />`;
  if (list.problems.heads.length || list.loading.rejection) return "";
  if (!list.loading.isComplete && list.loading.failure) return html`<${NotLoaded} error=${list.loading.failure} />`;
  if (!list.loading.isComplete) return html`<p class="empty" aria-busy="true">${t("Loading alarms…")}</p>`;
  return html`<p class="empty">${filtered ? t("No match.") : t("No open alarms.")}</p>`;
}

/**
 * What can be done to the alarms that are chosen.
 * @param {{list: AlarmList, selection: Selection}} props
 */
function Chosen({ list, selection }) {
  const { size } = useStore(selection);
  const rows = useStore(list.tally) ?? [];
  if (!size) return "";
  const all = list.options.isFolded ? findProblems(rows, list.options).heads : rows;
  return html`<div class="chosen" role="toolbar" aria-label=${t("Actions")}>
    <b>${t("{count} selected", { count: size })}</b>
    ${all.some((row) => !selection.value.has(row._id)) && html`<button class="quiet" onClick=${() => selectAll(selection)}>${t("Select all {count}", { count: number(all.length) })}</button>`}
    ${actions().filter((each) => each.key || ["resolve", "ackremove"].includes(each.name)).map((each) => html`<button onClick=${(/** @type {MouseEvent} */ event) => act(each, selection.selectedAlarms, { asks: event.shiftKey, listed: list.alarms.current })}>${each.label}</button>`)}
    <button class="quiet" aria-label=${t("Clear the selection")} onClick=${() => selection.clear()}>✕</button>
  </div>`;
}

/** @param {{list: AlarmList, selection: Selection, id: string}} props */
function Opened({ list, selection, id }) {
  useStore(list);
  const Detail = useStore(detailModule)?.Detail;
  const { error } = useLoaded(!Detail && loadDetail, "details");
  const followers = list.alarms.byId.has(id) ? [] : list.value.filter((row) => causeOf(row) === id && !list.alarms.goneIds.has(row._id));
  const content = Detail
    ? html`<${Detail} id=${id} followers=${followers} row=${list.alarms.byId.get(id)} gone=${list.alarms.goneIds.has(id)} onLoad=${(/** @type {any} */ alarm) => selection.setLoadedAlarm(alarm)} />`
    : html`<${NotLoaded} error=${error} />${error && html`<button onClick=${() => location.reload()}>${t("Refresh")}</button>`}`;
  return html`<aside class="drawer" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    ${content}
  </aside>`;
}
