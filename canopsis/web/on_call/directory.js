/** The site's contacts, rotas, teams and receivers: their names for sentences, and the choices for a form. */
import { useEffect } from "../base/html.js";
import { mayRead, optionalItems } from "../base/loading.js";
import { Store, useStore } from "../base/store.js";
import { t } from "../base/text.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {{contacts: Item[], rotas: Item[], teams: Item[], receivers: Item[], users: Item[]}} Directory */

export const PEOPLE = "/api/v1/on-call-people";

const directory = new Store(/** @type {Directory} */ ({ contacts: [], rotas: [], teams: [], receivers: [], users: [] }));

/** @type {Promise<Directory> | null} */
let loading = null;

/** Reads the directory again. Callers that ask at the same time share the requests. */
export function loadDirectory() {
  const read = async () => {
    const kinds = Object.keys(directory.value);
    // A user with a team's scope cannot read contacts, but gets the names of the team.
    const pathOf = (/** @type {string} */ kind) => (kind === "contacts" && !mayRead("/api/v1/contacts") ? PEOPLE : `/api/v1/${kind}`);
    const lists = await Promise.all(kinds.map((kind) => optionalItems(pathOf(kind))));
    directory.set(/** @type {Directory} */ (Object.fromEntries(kinds.map((kind, index) => [kind, lists[index]]))));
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

/** @param {string} id */
export const contactName = (id) => directory.value.contacts.find((contact) => contact.id === id)?.name || id;

/** @param {string} id */
const teamName = (id) => directory.value.teams.find((team) => team.id === id)?.name || id;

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
  const [, kind, id = "", suffix = ""] = /^(contact|rota|team|alarm|push):([^/]+)(?:\/(.+))?$/.exec(address) ?? [];
  if (kind === "contact") return contactName(id);
  if (kind === "push") return t("{name} by push", { name: contactName(id) });
  if (kind === "rota") return roleInWords(id, suffix);
  if (kind === "team") return roleInWords(teamName(id), suffix);
  if (kind !== "alarm") return address;
  if (id === "team") return roleInWords(t("its team"), suffix);
  return id === "owner" ? t("its owner") : t("its assignee");
}

/** @param {string[]} addresses */
export const recipientsInWords = (addresses) => addresses.map(addressInWords).join(", ");

/**
 * Returns the name of somebody on call, with a mark if they are not notified.
 * @param {{name: string, inactive?: boolean} | null} person
 */
export const nameOnCall = (person) => person && (person.inactive ? t("{name} (not notified)", { name: person.name }) : person.name);

/** @type {Record<string, {screen: string, text: (id: string) => string}>} */
export const DEPENDENT_KINDS = {
  rota: { screen: "on-call", text: (id) => t("rota {id}", { id }) },
  team: { screen: "teams", text: (id) => t("team {id}", { id: teamName(id) }) },
  contact: { screen: "contacts", text: (id) => t("contact {id}", { id: contactName(id) }) },
  "notification-rule": { screen: "notification-rules", text: (id) => t("notification rule {id}", { id }) },
  "notification-settings": { screen: "notification-settings", text: () => t("the fallback") },
};

/**
 * Returns the schema of a field that chooses one of the people who can be notified.
 * @param {Item[]} people @param {string} empty the label for choosing none
 */
export function personField(people, empty) {
  const labels = new Map([["", empty]]);
  for (const { id, name, inactive } of people) if (!inactive) labels.set(id, name);
  return { type: "string", default: "", enum: [...labels.keys()], "x-labels": labels };
}
