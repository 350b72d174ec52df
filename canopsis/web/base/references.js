/** The names and the choices for a field whose schema says what it refers to, in `x-ref`. */
import { addressInWords, itemsOf, personName } from "./directory.js";
import { resolved } from "./document.js";
import { me } from "./me.js";

/** @typedef {import("./document.js").Schema} Schema */
/** @typedef {{value: string, label: string}} Choice */

/** A list of the API has at most this many items, so a longer one cannot offer all of them. */
const MAX_CHOICES = 1000;

const BUILT_IN_ROLES = ["reader", "operator", "admin", "send-only"];

/** @type {Record<string, string>} the list of the API that has each kind of target */
const LISTS = {
  contact: "contacts",
  rota: "rotas",
  team: "teams",
  receiver: "receivers",
  role: "roles",
  right: "rights",
  "business-service": "business-services",
  "mail-server": "mail-servers",
  job: "jobs",
  table: "tables",
  login: "users",
};

/** @type {Record<string, string>} what the fields of an alarm refer to, for the conditions of rules */
export const CONDITION_TARGETS = { team: "team", alert_team: "team", owner: "person", business_services: "business-service" };

/**
 * Returns what a field, or each entry of a list, refers to. It is empty for a field that does not hold one name.
 * @param {Schema | undefined} field @returns {string}
 */
export function targetOf(field) {
  if (!field) return "";
  const schema = resolved(field);
  const target = schema["x-ref"] ?? (targetOf(schema.items) || (schema.anyOf ?? []).map(targetOf).find(Boolean));
  return target in LISTS || ["person", "recipient", "search"].includes(target) ? target : "";
}

/** @param {string} target @returns {Choice[]} */
export function choicesOf(target) {
  if (target === "person") return [...readerWithoutContact(), ...choicesOf("contact"), ...choicesOf("team")];
  if (target === "search")
    return choicesOf("team").map(({ value }) => ({ value: `team:${value}`, label: labelOf(target, `team:${value}`) }));
  const items = itemsOf(LISTS[target] ?? "");
  if (target === "right") return withWildcards(items.map(({ right }) => right)).map((right) => ({ value: right, label: right }));
  const builtIn = target === "role" ? BUILT_IN_ROLES.map((id) => ({ value: id, label: id })) : [];
  const stored = items.map(({ id, name, full_name: fullName }) => ({ value: id, label: name || fullName || id }));
  const isShared = (/** @type {Choice} */ { value, label }) => stored.some((other) => other.label === label && other.value !== value);
  const distinct = stored.map((choice) => (isShared(choice) ? { ...choice, label: `${choice.label} (${choice.value})` } : choice));
  return [...builtIn, ...distinct.sort((one, other) => one.label.localeCompare(other.label))];
}

/** Somebody who is never paged can still take an alarm. */
function readerWithoutContact() {
  const login = me.value?.name;
  const hasContact = itemsOf("contacts").some(({ id, user }) => (user || id) === login);
  return login && !hasContact ? [{ value: login, label: personName(login) }] : [];
}

/** @param {string[]} rights */
const withWildcards = (rights) => [
  ...new Set(["*:*", ...rights.flatMap((right) => [right, right.replace(/:.*/, ":*"), right.replace(/.*:/, "*:")])].sort()),
];

const quoted = (/** @type {string} */ name) => (/[\s,]/.test(name) ? `"${name}"` : name);

/**
 * Returns whether a field also takes a name that its list does not have.
 * @param {string} target
 */
export function acceptsOtherNames(target) {
  const count = choicesOf(target).length;
  // An owner need not be known here, nor a login that is yet to be used. Until a site declares a team, a team is any label.
  return ["person", "login", "search"].includes(target) || (target === "team" && !count) || count >= MAX_CHOICES;
}

/** @param {string} target @param {string} id @returns {string} */
export function labelOf(target, id) {
  if (target === "recipient") return addressInWords(id);
  if (target === "search")
    return id.replace(
      /\b(team|owner):([\w.-]+)(?![^\s,])/g,
      (_, fact, name) => `${fact}:${quoted(labelOf(CONDITION_TARGETS[fact], name))}`,
    );
  if (["person", "login"].includes(target) && personName(id) !== id) return personName(id);
  return itemsOf(LISTS[target === "person" ? "team" : target] ?? "").find((item) => item.id === id)?.name || id;
}

/**
 * Returns a value with the name in place of each id that it holds, at any depth.
 * @param {Schema | null | undefined} field @param {any} value @returns {any}
 */
export function withNames(field, value) {
  if (!field || !value) return value;
  const schema = resolved(field);
  const target = targetOf(schema);
  if (typeof value === "string") return target ? labelOf(target, value) : value;
  if (Array.isArray(value)) return value.map((entry) => withNames(target ? schema : schema.items, entry));
  if (!schema.properties) return value;
  return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, withNames(schema.properties[name], inner)]));
}
