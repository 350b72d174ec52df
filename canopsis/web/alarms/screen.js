/** The screen of alarms. */
import { get } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useLayoutEffect, useMemo, useState } from "../base/html.js";
import { me } from "../base/me.js";
import { prefer, prefs } from "../base/prefs.js";
import { change, filterBy, filterOf, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { ExportButton } from "../lists/csv.js";
import { useKeys } from "../ui/keys.js";
import { Menu } from "../ui/menu.js";
import { NotLoaded } from "../ui/placeholder.js";
import { Search } from "../ui/search.js";
import { act, actions } from "./actions.js";
import { Badge } from "./badge.js";
import { Board } from "./board.js";
import { causeOf, countProblems, isFolded } from "./causes/folding.js";
import { switchFolding } from "./causes/parts.js";
import { chosen } from "./columns.js";
import { screenCount } from "./count.js";
import { Detail } from "./detail.js";
import { tableOf } from "./export.js";
import { counted, Facets } from "./facets.js";
import { INFO, infosOf } from "./fields.js";
import { GroupBy } from "./groups.js";
import { Handover } from "./handover.js";
import { selectAll, shortcuts } from "./keys.js";
import { Columns } from "./layout.js";
import { AlarmList, isOwn, OWN, USUAL } from "./list.js";
import { Live, MOST } from "./live.js";
import { alertOf, choose } from "./notice.js";
import { Rows } from "./rows.js";
import { Selection } from "./model/selection.js";
import { Summary } from "./summary.js";
import { UnnotifiedBanner } from "./unnotified.js";
import { isDense, Views } from "./views.js";
import { Welcome } from "./welcome.js";

export function Alarms() {
  const state = useStore(route);
  const { follow, facets } = useStore(prefs);
  const { list, selection } = useMemo(() => {
    const made = new AlarmList();
    return { list: made, selection: new Selection(made) };
  }, []);
  // The list reads every alarm and folds them itself: its counters and filters count them all.
  const { sort = USUAL, fold: _, ...filter } = filterOf(state);
  const folds = isFolded(state);
  const asked = JSON.stringify(filter);
  useEffect(() => {
    list.isPlain = Object.entries(filter).every(([name, value]) => name === "show" && value === "open");
    const hasScope = Boolean(me.value?.bounded.includes("alarms:read"));
    list.standsIn = (filter.unhandled === "true" || hasScope) && !filter.cause;
    list.begin(sort);
    selection.clear();
    const live = new Live(list, JSON.parse(asked));
    live.start();
    return () => live.stop();
  }, [asked]);
  useEffect(() => {
    Object.assign(list, { sort, folds });
    list.settle();
  }, [sort, folds]);
  useEffect(() => {
    list.by = state.by ?? "";
    list.closed.clear();
    list.settle();
  }, [state.by]);
  useEffect(() => {
    list.follows = follow || Boolean(state.board);
    list.hidesHeld = Boolean(state.board) && !(filter.maintenance || filter.window || filter.pending);
    list.draw();
  }, [follow, state.board, asked]);
  useEffect(() => {
    const stop = list.tally.watch(() => screenCount.set(list.isPlain && list.tally.value ? countProblems(list.tally.value) : null));
    return () => (stop(), screenCount.set(null));
  }, []);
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

/**
 * Returns a filter with how the list is shown, which a search does not change.
 * @param {Record<string, string>} filter @param {string} sort
 */
const withSort = (filter, sort) => ({ fold: route.value.fold ?? "", ...filter, ...(sort !== USUAL && { sort }) });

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
function Export({ list }) {
  const rows = useStore(list.tally);
  return rows && html`<${ExportButton} name="alarms" table=${async () => (list.settle(), tableOf(list.value))} />`;
}

/** @param {{list: AlarmList}} props */
function Refused({ list }) {
  useStore(list);
  return list.refused && html`<p class="refused" role="alert">${list.refused}</p>`;
}

/**
 * What came and went while the rows stood still.
 * @param {{list: AlarmList}} props
 */
function News({ list }) {
  useStore(list);
  const { fresh, gone } = list.news;
  const more = list.known.size >= MOST && list.total > MOST;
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
  const looks = list.whole && !filtered && rows.every((row) => isOwn(row) && row.connector_name === "smoke");
  useEffect(() => {
    const count = (/** @type {string} */ connector) => get("/api/v1/alarms", { show: "all", limit: 1, connector });
    if (looks) Promise.all([count(""), count(OWN)]).then(([all, own]) => setEver(all.total > own.total), () => setEver(true));
  }, [looks]);
  if (looks && !ever) return html`<${Welcome} />`;
  if (list.heads.length || list.refused) return "";
  if (!list.whole && list.failure) return html`<${NotLoaded} error=${list.failure} />`;
  if (!list.whole) return html`<p class="empty" aria-busy="true">${t("Loading alarms…")}</p>`;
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
  const all = list.folds ? list.gather(rows).heads : rows;
  return html`<div class="chosen" role="toolbar" aria-label=${t("Actions")}>
    <b>${t("{count} selected", { count: size })}</b>
    ${all.some((row) => !selection.value.has(row._id)) && html`<button class="quiet" onClick=${() => selectAll(selection)}>${t("Select all {count}", { count: number(all.length) })}</button>`}
    ${actions().filter((each) => each.key || ["resolve", "ackremove"].includes(each.name)).map((each) => html`<button onClick=${(/** @type {MouseEvent} */ event) => act(each, selection.selectedAlarms, event.shiftKey)}>${each.label}</button>`)}
    <button class="quiet" aria-label=${t("Clear the selection")} onClick=${() => selection.clear()}>✕</button>
  </div>`;
}

/** @param {{list: AlarmList, selection: Selection, id: string}} props */
function Opened({ list, selection, id }) {
  useStore(list);
  const followers = list.known.has(id) ? [] : list.value.filter((row) => causeOf(row) === id && !list.gone.has(row._id));
  return html`<${Detail} id=${id} followers=${followers} row=${list.known.get(id)} gone=${list.gone.has(id)} onLoad=${(/** @type {any} */ alarm) => selection.setLoadedAlarm(alarm)} />`;
}
