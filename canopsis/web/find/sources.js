/** What Ctrl-K searches. Items come from the API's own lists, which apply the user's rights and scope. */
import { address, get } from "../base/api.js";
import { teamName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { link } from "../base/route.js";
import { t } from "../base/text.js";
import { SECTIONS } from "../screens.js";
import { nameOf, totalOf } from "../ui/format.js";
import { fromClipboard, read } from "../ui/query.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {import("../base/route.js").Screen} Screen */
/** @typedef {{name: string, note?: string, state?: number, href: string, opensTab?: boolean}} Result */
/** @typedef {{title: string, results: Result[], error?: string}} Group */

const MAX_RESULTS = 5;

/** @param {Item} item */
const describeItem = ({ id, name, description }) => ({ item: id, name: name || id, note: description });

/** @type {Record<string, (item: Item) => {item: string, name: string, note?: string, state?: number}>} by screen; its list must take `search` */
export const SOURCES = {
  hosts: ({ _id, name, team }) => ({ item: _id, name, note: teamName(team) }),
  "business-services": describeItem,
  alarms: ({ _id, entity_id, output, state }) => ({ item: _id, name: nameOf(entity_id), note: output, state }),
  entities: ({ _id }) => ({ item: _id, name: nameOf(_id) }),
  incidents: ({ _id, title, lead }) => ({ item: _id, name: title, note: lead }),
  "notification-rules": describeItem,
  runbooks: describeItem,
};

/** Settings that the title of their screen does not suggest. */
const SETTINGS = [
  { label: "Console address", screen: "notification-settings" },
  { label: "Fallback recipients", screen: "notification-settings" },
  { label: "Heartbeat URL", screen: "notification-settings" },
  { label: "Push services", screen: "notification-settings" },
  { label: "SMTP", screen: "mail-servers" },
  { label: "Escalation", screen: "notification-rules" },
  { label: "Scope", screen: "roles" },
];

/** @param {string} text */
const simplify = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

/**
 * Returns the results that contain every word, whatever the case and accents. Matches in the name come first.
 * @param {Result[]} results @param {string} text
 */
function selectMatches(results, text) {
  const words = simplify(text).replaceAll('"', "").split(/\s+/);
  const hasWords = (/** @type {string} */ candidate) => words.every((word) => simplify(candidate).includes(word));
  return results
    .filter(({ name, note = "" }) => hasWords(`${name} ${note}`))
    .sort((one, other) => Number(hasWords(other.name)) - Number(hasWords(one.name)))
    .slice(0, MAX_RESULTS);
}

/** @param {Screen[]} allowed @param {string} text @returns {Group} */
export function searchScreens(allowed, text) {
  const results = allowed.flatMap((screen) => {
    const href = link({ screen: screen.name, ...screen.filter });
    const section = SECTIONS.find(({ id, title }) => id === screen.section && title !== screen.title);
    const settings = SETTINGS.filter((setting) => setting.screen === screen.name);
    return [
      { name: t(screen.title), note: section && t(section.title), href },
      ...settings.map(({ label }) => ({ name: t(label), note: t(screen.title), href })),
    ];
  });
  return { title: "Screens and settings", results: selectMatches(results, text) };
}

/** @param {import("../base/directory.js").Directory} directory @param {Screen[]} allowed @param {string} text @returns {Group[]} */
export function searchDirectory({ contacts, users, teams, rotas, receivers }, allowed, text) {
  const linkedLogins = new Set(contacts.map((contact) => contact.user || contact.id));
  const withoutContact = users.filter(({ id, source }) => source !== "tool" && !linkedLogins.has(id));
  const loginScreen = allowed.some(({ name }) => name === "users") ? "users" : "people";
  /** @type {(screen: string, items: Item[]) => Result[]} */
  const toResults = (screen, items) =>
    items.map(({ id, name, full_name, description, mail, to = [] }) => ({
      name: name || full_name || id,
      note: mail !== undefined ? `${t("User")} ${id} ${mail}` : description || to.find((/** @type {string} */ each) => each.includes("@")),
      // A user with a team's scope sees its people only in the rotas.
      href: link(allowed.some((each) => each.name === screen) ? { screen, item: id } : { screen: "on-call" }),
    }));
  return [
    { title: "People", results: [...toResults("people", contacts), ...toResults(loginScreen, withoutContact)] },
    { title: "Teams", results: toResults("teams", teams) },
    { title: "Rotas", results: toResults("on-call", rotas) },
    { title: "Receivers", results: toResults("receivers", receivers) },
  ].map(({ title, results }) => ({ title, results: selectMatches(results, text) }));
}

/** @param {Screen} screen one of `SOURCES` @param {string} text @param {AbortSignal} signal @returns {Promise<Result[]>} */
export async function searchList(screen, text, signal) {
  // The inventory adds only the services, which are named `host/service`.
  if (screen.name === "entities" && !text.includes("/")) return [];
  const parameters = operation("GET", screen.path)?.parameters ?? [];
  // Only alarms have filters that people know by heart, such as `state:critical`.
  const filter = screen.name === "alarms" ? read(fromClipboard(text, parameters), parameters) : { search: text };
  // By name, web1 comes before web10.
  const sort = screen.name === "hosts" ? "name" : "";
  const page = await get(screen.path, { ...filter, sort, limit: MAX_RESULTS }, signal);
  const results = /** @type {Item[]} */ (page.data)
    .map(SOURCES[screen.name])
    .map(({ item, ...shown }) => ({ ...shown, href: link({ screen: screen.name, item }) }));
  const all = { name: t("Show all {count}", { count: totalOf(page) }), href: link({ screen: screen.name, ...filter }) };
  return page.next || page.total > results.length ? [...results, all] : results;
}

/** @type {Result[] | undefined} */
let headings;

/** @param {string} text */
export async function searchManual(text) {
  headings ??= /** @type {Item[]} */ ((await get("/console/manual-headings")).data).map(({ heading, page, path }) => ({
    name: heading,
    note: page,
    href: address(`/console/manual/${path}`),
    opensTab: true,
  }));
  return selectMatches(headings, text);
}
