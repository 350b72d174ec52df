/** A generic list screen with search, paging and actions. */
import { get, post } from "../base/api.js";
import { affectsPaging, keyOf, operation, pathOfOne, whole } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, filterBy, filterOf, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { reportWarnings } from "../rules/warnings.js";
import { totalOf } from "../ui/format.js";
import { useKeys } from "../ui/keys.js";
import { Empty, NoMatch, NotLoaded } from "../ui/placeholder.js";
import { Search } from "../ui/search.js";
import { loadProgress } from "../ui/setup_progress.js";
import { complain, say } from "../ui/toast.js";
import { testSavedItem, withTestChoice } from "./connection_test.js";
import { ExportButton, loadAll } from "./csv.js";
import { formOf } from "./rules.js";
import { Table, tableOf } from "./table.js";
import { Thing } from "./thing.js";
import { Trial, trying } from "./trial.js";

/** @typedef {import("../base/route.js").Screen} Screen */
/** @typedef {{data: Record<string, any>[], total: number, exact?: boolean, next?: string | number}} Page */

const PAGE = 100;

/**
 * @param {{screen: Screen, tools?: (again: () => void, rows: Page["data"]) => any, details?: any, cells?: import("./table.js").Cells,
 *   columnsOf?: (rows: Page["data"]) => import("./table.js").Column[], seenIn?: (rows: Page["data"], name: string) => string[],
 *   about?: any, omit?: string[], changed?: () => void}} props
 *   a screen may bring its own `tools` for the usual buttons, and its own `details` of an item;
 *   its columns, and the values that its search suggests, may depend on the rows;
 *   `about` shows more in the details of an item, in the place of the fields in `omit`
 */
export function List({ screen, tools, details = Thing, cells, columnsOf, seenIn, about, omit, changed }) {
  const { path, title: name, columns = "" } = screen;
  const state = useStore(route);
  const filter = filterOf(state);
  const parameters = operation("GET", path)?.parameters ?? [];
  const isByKey = parameters.some((each) => each.name === "after");
  const { value: first, error, isLoading, reload: again } = useLoaded((signal) => get(path, { ...filter, limit: PAGE }, signal), [path, filter]);
  // Further pages belong to the first page that they were read after.
  const [longer, setLonger] = useState(/** @type {{first: Page | null, page: Page} | null} */ (null));
  /** @type {Page | null} */
  const page = longer?.first === first ? longer.page : first;

  const showMore = async (/** @type {Page} */ before) => {
    const next = await get(path, { ...filter, limit: PAGE, [isByKey ? "after" : "start"]: before.next });
    setLonger({ first, page: { ...next, data: [...before.data, ...next.data] } });
  };
  const saved = () => (again(), changed?.(), loadProgress());
  useKeys(() => [{ key: "Escape", label: t("Close"), act: () => change({ item: "" }) }]);

  const isSearched = Object.entries(filter).some(([field, value]) => value !== screen.filter?.[field]);
  const one = pathOfOne(path);
  const answer = operation("GET", path)?.answer;
  const item = page?.data.find((each) => keyOf(each, one) === state.item);
  return html`<main class="things ${state.item ? "open" : ""}">
    <div class="tools"><h1>${t(name)}</h1>
      <${Search} parameters=${parameters} filter=${filter} change=${filterBy} seen=${(/** @type {string} */ of) => seenIn?.(page?.data ?? [], of) ?? []} />
      <span class="count">${page && totalOf(page)}</span>
      <button class="quiet" onClick=${again}>${t("Refresh")}</button>
      ${!columnsOf && html`<${ExportButton} name=${screen.name} table=${async () => tableOf((await loadAll(path, filter)).map((each) => whole(answer, each)), columns, cells, answer)} />`}
      ${tools?.(again, page?.data ?? []) ?? html`<${Trial} path=${path} /><${New} path=${path} title=${t(screen.create ?? "New")} done=${saved} />`}
    </div>
    <section class="list stacked" tabindex="0" aria-label=${t(name)} aria-busy=${isLoading ? "true" : undefined}>
      ${!page && html`<${NotLoaded} error=${error} />`}
      ${page && html`<${Table} rows=${page.data.map((each) => whole(answer, each))} columns=${columnsOf?.(page.data) ?? columns} cells=${cells} schema=${answer} label=${t(name)} one=${one} chosen=${state.item} open=${(/** @type {any} */ row) => change({ item: keyOf(row, one) })} />`}
      ${page && !page.data.length && page.next === undefined && (isSearched ? html`<${NoMatch} />` : html`<${Empty} help=${screen.help}>${t(screen.empty ?? "Nothing to show.")}<//>`)}
      ${page?.next !== undefined && !page.data.length && html`<p class="empty">${t("No match so far. Show more to search further back.")}</p>`}
      ${page?.next !== undefined && html`<button class="more" onClick=${() => showMore(page).catch(complain)}>${t("Show more")}</button>`}
    </section>
    ${state.item && html`<${details} key=${state.item} path=${path} id=${state.item} row=${item} about=${about} omit=${omit} cells=${cells} done=${saved} />`}
  </main>`;
}

/** @param {{path: string, title: string, done: () => void}} props */
function New({ path, title, done }) {
  const making = operation("POST", path);
  // What sources send is made by them, not here: a list whose things have no place of their own takes none.
  if (!may(making) || !may(operation("DELETE", pathOfOne(path)))) return "";
  return html`<button class="main" onClick=${() => askForNew(path, title, done).catch(complain)}>${t("New")}</button>`;
}

/**
 * Opens the form for a new item of a list.
 * @param {string} path @param {string} title @param {() => void} done @param {Record<string, any>} [value] what the form begins with
 */
export async function askForNew(path, title, done, value) {
  const schema = withTestChoice(await formOf(path, operation("POST", path)?.body ?? {}));
  const make = async (/** @type {Record<string, any>} */ { sendsTest, ...given }) => {
    const { data } = await post(path, schema["x-complete"]?.(given) ?? given);
    if (data[0]?.authkey) say({ text: t("Copy this secret now. It will not be shown again: {secret}", { secret: data[0].authkey }), stays: true });
    reportWarnings(data[0]);
    testSavedItem(path, data[0], sendsTest);
    done();
  };
  const request = (/** @type {Record<string, any>} */ { sendsTest: _, ...given }) => ({ method: "POST", path, body: schema["x-complete"]?.(given) ?? given });
  ask(title, schema, make, { value, button: t("Save"), request: affectsPaging("POST", path) ? request : undefined, ...trying(path) });
}
