/** The site's contacts, rotas, teams and receivers: their names for sentences, and the choices for a form. */
import { useEffect } from "./html.js";
import { failedReads, mayRead, optionalItems } from "./loading.js";
import { me } from "./me.js";
import { Store, useStore } from "./store.js";
import { t } from "./text.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {{contacts: Item[], rotas: Item[], teams: Item[], receivers: Item[], users: Item[]} & Record<string, Item[]>} Directory */

export const PEOPLE = "/api/v1/on-call-people";

const MAX_WAIT_MS = 1000;

/** @type {Directory} */
const NOT_LOADED = { contacts: [], rotas: [], teams: [], receivers: [], users: [] };

export const directory = new Store(NOT_LOADED);
// The next user of this tab may have other rights.
me.watch(() => directory.set(NOT_LOADED));

/** The lists to load. Those that few screens need are added on first use. */
const lists = new Set(Object.keys(NOT_LOADED));

/** @type {Promise<Directory> | null} */
let loading = null;

/** Reads the directory again. Callers that ask at the same time share the requests. */
export function loadDirectory() {
  const read = async () => {
    const kinds = [...lists];
    // A user with a team's scope cannot read contacts, but gets the names of the team.
    const pathOf = (/** @type {string} */ kind) => (kind === "contacts" && !mayRead("/api/v1/contacts") ? PEOPLE : `/api/v1/${kind}`);
    const readList = async (/** @type {string} */ kind) => {
      const items = await optionalItems(pathOf(kind), {}, loadDirectory);
      return failedReads.value.has(pathOf(kind)) ? (directory.value[kind] ?? []) : items;
    };
    const items = await Promise.all(kinds.map(readList));
    directory.set(/** @type {Directory} */ (Object.fromEntries(kinds.map((kind, index) => [kind, items[index]]))));
    return directory.value;
  };
  loading ??= read().finally(() => {
    loading = null;
  });
  return loading;
}

/** Returns the directory, and loads it when the component appears. */
export function useDirectory() {
  useEffect(() => void loadDirectory(), []);
  return useStore(directory);
}

/** Returns what is known so far, and starts loading on first use. The shell draws the screen again when the names arrive. */
function getDirectory() {
  if (directory.value === NOT_LOADED) loadDirectory();
  return directory.value;
}

/** @param {string} list such as `roles` @returns {Item[]} its items, or none until they have arrived */
export function itemsOf(list) {
  if (list && !lists.has(list)) {
    lists.add(list);
    void Promise.resolve(loading).then(loadDirectory);
  }
  return getDirectory()[list] ?? [];
}

export const hasLoadedNames = () => getDirectory() !== NOT_LOADED;

/** Resolves when the names have arrived, so that a screen does not show ids first. Slow names never hold it for long. */
export async function awaitNames() {
  if (hasLoadedNames()) return;
  await new Promise((resolve) => {
    setTimeout(resolve, MAX_WAIT_MS);
    loadDirectory().then(resolve, resolve);
  });
}

/** @param {string} id */
export const contactName = (id) => getDirectory().contacts.find((contact) => contact.id === id)?.name || id;

/** @param {string | null | undefined} id a login or the id of a contact @returns {string} */
export function personName(id) {
  if (!id) return "";
  const { users, contacts } = getDirectory();
  return users.find((user) => user.id === id)?.full_name || contacts.find((contact) => contact.user === id)?.name || contactName(id);
}

/** @param {string | null | undefined} id @returns {string} */
export const teamName = (id) => (id ? getDirectory().teams.find((team) => team.id === id)?.name || id : "");

/** @param {string} id @returns {string} */
export const rotaName = (id) => getDirectory().rotas.find((rota) => rota.id === id)?.name || id;

const PERSON_FIELD = /^(author|owner|assignee|\w+_by)$/;

/**
 * Returns the name of the person, team, rota or business service that a field refers to, or else the field's value.
 * @param {string} field @param {string} value
 */
export function displayName(field, value) {
  if (field === "team") return teamName(value);
  if (field === "rota") return rotaName(value);
  if (field === "business_service") return itemsOf("business-services").find(({ id }) => id === value)?.name || value;
  if (field === "recipients") return recipientsInWords(value.split(" "));
  return PERSON_FIELD.test(field) ? personName(value) : value;
}

/**
 * Returns the name of the one person whom a destination reaches, or else the destination.
 * @param {string} destination a receiver, a mail address, `RECEIVER/CONTACT` or `push:CONTACT` @returns {string}
 */
export function recipientName(destination) {
  const contactId = /^(?:push:|slack:|[^@:/]+\/)([^@/]+)$/.exec(destination)?.[1];
  if (contactId) return contactName(contactId);
  const owners = getDirectory().contacts.filter(
    ({ to = [], channels = [] }) => to.includes(destination) || channels.some((/** @type {Item} */ channel) => channel.to === destination),
  );
  return (owners.length === 1 && owners[0].name) || destination;
}

/**
 * Returns a destination with the person whom it reaches, such as "Ann Lee (ann@example.org)".
 * @param {string} destination
 */
export function destinationInWords(destination) {
  if (destination.includes(":")) return addressInWords(destination);
  const name = recipientName(destination);
  return name === destination ? name : `${name} (${destination.replace(/\/[^@]+$/, "")})`;
}

/**
 * Returns an id for a name, such as `chloe-petit`, that none of the given items has.
 * @param {string} name @param {Item[]} items @param {string} [fallback] for a name without Latin letters
 */
export function unusedId(name, items, fallback = "contact") {
  const letters = name.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();
  const base =
    letters
      .replace(/[^a-z0-9]+/g, "-")
      .replace(/^-|-$/g, "")
      .slice(0, 60) || fallback;
  const taken = new Set(items.map((item) => item.id));
  let id = base;
  for (let suffix = 2; taken.has(id); suffix += 1) id = `${base}-${suffix}`;
  return id;
}

/** @param {string} name of a rota or a team @param {string} suffix */
function roleInWords(name, suffix) {
  if (suffix === "manager") return t("the manager of {name}", { name });
  if (suffix === "members") return t("everybody in {name}", { name });
  if (suffix === "2") return t("the second on call for {name}", { name });
  return Number(suffix) > 2 ? t("number {place} on call for {name}", { name, place: suffix }) : t("on call for {name}", { name });
}

/**
 * Returns an address of a rule, such as `rota:ops/2`, in words.
 * @param {string} address
 */
export function addressInWords(address) {
  const [, kind, id = "", suffix = ""] = /^(contact|rota|team|alarm|push|slack):([^/]+)(?:\/(.+))?$/.exec(address) ?? [];
  if (kind === "contact") return contactName(id);
  if (kind === "slack") return t("{name} in Slack", { name: contactName(id) });
  if (kind === "push") return t("{name} by push", { name: contactName(id) });
  if (kind === "rota") return roleInWords(rotaName(id), suffix);
  if (kind === "team") return roleInWords(teamName(id), suffix);
  if (kind !== "alarm") return address;
  if (id === "team") return roleInWords(t("its team"), suffix);
  return id === "owner" ? t("its owner") : t("its assignee");
}

/** @param {string[]} addresses */
export const recipientsInWords = (addresses) => addresses.map(addressInWords).join(", ");

/** @param {string} screen @param {string} label with `{id}` for the item's name */
const itemKind = (screen, label) => ({ screen, text: (/** @type {string} */ name) => t(label, { id: name }) });

const KIND_LABELS = [
  { kind: "rota", screen: "on-call", label: "rota {id}" },
  { kind: "absence", screen: "on-call", label: "the absence of {id}" },
  { kind: "team", screen: "teams", label: "team {id}" },
  { kind: "contact", screen: "people", label: "contact {id}" },
  { kind: "user", screen: "users", label: "user {id}" },
  { kind: "role", screen: "roles", label: "role {id}" },
  { kind: "notification-rule", screen: "notification-rules", label: "notification rule {id}" },
  { kind: "notification-settings", screen: "notification-settings", label: "the fallback" },
  { kind: "report-schedule", screen: "report-schedules", label: "report by mail {id}" },
  { kind: "business-service", screen: "business-services", label: "business service {id}" },
  { kind: "computed-metric", screen: "computed-metrics", label: "computed metric {id}" },
  { kind: "status-page", screen: "status-pages", label: "status page {id}" },
  { kind: "maintenance-window", screen: "maintenance", label: "maintenance window {id}" },
  { kind: "heartbeat", screen: "heartbeats", label: "heartbeat {id}" },
  { kind: "runbook", screen: "runbooks", label: "runbook {id}" },
  { kind: "view", screen: "alarms", label: "view {id}" },
  { kind: "hosts", screen: "entities", label: "hosts {id}" },
  { kind: "alerts", screen: "alarms", label: "alerts labelled {id}" },
  ...["event-filter", "grouping-rule", "delay-rule", "flapping-rule", "silence-rule"].map((kind) => ({
    kind,
    screen: `${kind}s`,
    label: "rule {id}",
  })),
];

/** The screen and the wording of each kind of item that can name another. */
export const ITEM_KINDS = Object.fromEntries(KIND_LABELS.map(({ kind, screen, label }) => [kind, itemKind(screen, label)]));

/**
 * Returns the schema of a field that chooses one of the people who can be notified.
 * @param {Item[]} people @param {string} empty the label for choosing none
 */
export function personField(people, empty) {
  const labels = new Map([["", empty]]);
  for (const { id, name, inactive } of people) if (!inactive) labels.set(id, name);
  return { type: "string", default: "", enum: [...labels.keys()], "x-labels": labels };
}
