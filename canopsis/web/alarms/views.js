/** Saved views: filter, order, groups, columns and row height. */
import { call, get, post, Problem } from "../base/api.js";
import { operation, pathOfOne, placeOf } from "../base/document.js";
import { html, useEffect } from "../base/html.js";
import { loadModule } from "../base/loading.js";
import { may, me } from "../base/me.js";
import { prefer, prefs } from "../base/prefs.js";
import { filterOf, route, show } from "../base/route.js";
import { Store, useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";
import { same } from "../forms/value.js";
import { download } from "../ui/copy.js";
import { Menu } from "../ui/menu.js";
import { complain, say } from "../ui/toast.js";

/** @typedef {import("../base/prefs.js").View} View */

const PATH = "/api/v1/views";
const SCREEN = "alarms";
const DAY = "-1d";

/**
 * Those that every site has.
 * @returns {View[]}
 */
const shipped = () => [
  { id: "all", title: t("All open alarms"), query: {} },
  { id: "unhandled", title: t("Unhandled"), query: { unhandled: "true", sort: "-state,-created" } },
  { id: "mine", title: t("Assigned to me"), query: { assignee: me.value?.name ?? "" } },
  { id: "critical", title: t("Critical"), query: { state: "2" } },
  { id: "old-acks", title: t("Acknowledged for more than a day"), query: { acked: "true", to: DAY, sort: "created" } },
  { id: "resolved", title: t("Resolved in the last 24 hours"), query: { show: "resolved", resolved_from: DAY, sort: "-resolved" } },
];

/** @type {Store<View[]>} */
export const views = new Store(/** @type {View[]} */ ([]));

/** Whether the site keeps views; where it does not, this browser does. */
const onSite = () => may(operation("POST", PATH));

export async function load() {
  const kept = onSite() ? (await get(PATH, { screen: SCREEN, limit: 1000 })).data : prefs.value.views;
  views.set([...shipped(), ...kept]);
}

/**
 * Returns the state of the screen that shows a view.
 * @param {View} view
 */
export const stateOf = (view) => ({ ...view.query, ...view.layout });

/**
 * The view whose place the reader begins at, if their role has one.
 * @returns {View | undefined}
 */
export const first = () => views.value.find((each) => each.start?.some((role) => me.value?.roles.includes(role)));

/**
 * Whether rows are low: as the address says, else as the reader likes them.
 * @param {Record<string, string>} state
 */
export const isDense = (state) => (state.dense ? state.dense === "1" : prefs.value.dense);

/** @param {View} view */
const isOwn = (view) => view.owner === me.value?.name || (!onSite() && prefs.value.views.includes(view));

/** @param {string} title */
const findOwn = (title) => views.value.find((each) => each.title === title.trim() && isOwn(each));

/**
 * Saves a new view, or replaces one. A replaced view stays shared, and stays the start of its roles.
 * @param {Omit<View, "id">} view @param {View} [replaced]
 */
async function keep(view, replaced) {
  const { title, query, layout, shared = false, start = [] } = view;
  const kept = { title, query, layout };
  if (!onSite()) prefer({ views: [...prefs.value.views.filter((each) => each !== replaced), { id: `${Date.now()} ${title}`, ...kept }] });
  else if (replaced) await call("PUT", placeOf(`${PATH}/{id}`, replaced.id), { body: { ...kept, screen: SCREEN, shared: replaced.shared, start: replaced.start } });
  else await post(PATH, { ...kept, screen: SCREEN, shared, start });
  await load();
}

/** @param {Record<string, any>} given */
const save = (given) => {
  const replaced = findOwn(given.title);
  if (replaced && !given.replaces) throw new Problem(0, { field: "title", detail: t("You already have a view with this title. Choose another title, or tick the box.") });
  const { columns = "", by = "" } = route.value;
  return keep({ title: given.title.trim(), shared: given.shared, start: given.start, query: filterOf(route.value), layout: { columns, by, dense: isDense(route.value) ? "1" : "0" } }, replaced);
};

/**
 * Adds an imported view. If another one has its title, it gets a number; if an equal one is there, it is skipped.
 * @param {View} view
 */
async function addImported(view) {
  for (let number = 1; ; number++) {
    const title = number > 1 ? `${view.title} (${number})` : String(view.title ?? "");
    const existing = findOwn(title);
    if (!existing) return keep({ ...view, title });
    if (same(stateOf(existing), stateOf(view))) return undefined;
  }
}

const exportAll = () => download("canopsis-views.json", JSON.stringify({ views: views.value.filter(isOwn) }, null, 2));

/**
 * @param {{name: string, content: string}} file
 * @returns {Promise<View[]>} at least one
 */
async function viewsIn(file) {
  const found = await Promise.resolve(file.content).then((text) => JSON.parse(text)?.views).catch(() => null);
  if (Array.isArray(found) && found.length) return found;
  throw new Error(t("{name} has no views: choose a file made with “Export my views”", { name: file.name }));
}

/** @param {any} event of a field that takes a file */
async function importAll(event) {
  const chosen = [...event.currentTarget.files];
  event.currentTarget.value = "";
  const { readTextFiles } = await loadModule(import("../ui/encoding.js"));
  const [file] = await readTextFiles(chosen);
  if (!file) return;
  const found = await viewsIn(file);
  for (const each of found) await addImported(each);
  say({ text: t("{count} view imported|{count} views imported", { count: found.length }) });
}

/** @param {View} view */
async function remove(view) {
  if (onSite()) await call("DELETE", placeOf(`${PATH}/{id}`, view.id));
  else prefer({ views: prefs.value.views.filter((each) => each.id !== view.id) });
  await load();
  if (!view.shared) say({ text: t("View deleted: {title}", { title: view.title }), undo: () => void keep(view).catch(complain) });
}

/** @param {View} view */
const askToRemove = (view) =>
  view.shared ? confirm(t("Delete {id}?", { id: view.title }), () => remove(view), { text: t("This view is shared. Everybody loses it.") }) : remove(view).catch(complain);

const askName = () => {
  const isTaken = (/** @type {Record<string, any>} */ drafts) => Boolean(findOwn(drafts.title.given));
  const ifNew = { "x-if": (/** @type {Record<string, any>} */ drafts) => !isTaken(drafts) };
  const replaces = { type: "boolean", default: false, "x-if": isTaken, title: "Replace my view with this title", description: t("Its search and columns are lost. If it is shared, it stays shared.") };
  const shared = { ...ifNew, type: "boolean", default: false, description: t("Visible to everyone.") };
  const start = { ...ifNew, type: "array", items: { type: "string" }, description: t("Roles that start with this view, one per line. The view must be shared.") };
  const properties = { title: { type: "string" }, replaces, ...(onSite() ? { shared } : {}), ...(may(operation("PUT", pathOfOne("/api/v1/roles"))) ? { start } : {}) };
  ask(t("Save this view"), { properties, required: ["title"] }, save, { button: t("Save") });
};

/**
 * Returns whether an address shows a view.
 * @param {View} view @param {Record<string, string>} state
 */
function isShown(view, state) {
  const text = (/** @type {Record<string, string>} */ each) => JSON.stringify(Object.entries(each).sort());
  const { columns = "", by = "", dense = "" } = view.layout ?? {};
  return text(view.query) === text(filterOf(state)) && columns === (state.columns ?? "") && by === (state.by ?? "") && (!dense || isDense(state) === (dense === "1"));
}

export function Views() {
  const found = useStore(views);
  const state = useStore(route);
  useEffect(() => {
    const begin = () => {
      const view = first();
      if (view && !location.search) show(stateOf(view), { replace: true });
    };
    load().then(begin, complain);
  }, []);
  const own = shipped().length;
  const now = found.find((each) => isShown(each, state));
  return html`<${Menu} label=${now?.title ?? t("Views")}>
    ${found.map((each, place) => html`<div class="line"><button aria-current=${each === now} onClick=${() => show(stateOf(each))}>${each.title}</button>
      ${place >= own && isOwn(each) && html`<button class="quiet" aria-label=${t("Delete {title}", { title: each.title })} onClick=${() => askToRemove(each)}>✕</button>`}</div>`)}
    <hr /><button onClick=${askName}>${t("Save this view")}</button>
    ${found.some(isOwn) && html`<button onClick=${exportAll}>${t("Export my views")}</button>`}
    <label class="file">${t("Import views")}<input class="hidden" type="file" accept=".json" onChange=${(/** @type {any} */ event) => importAll(event).catch(complain)} /></label>
  <//>`;
}
