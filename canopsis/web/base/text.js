/**
 * Translations, and local formats for times and numbers.
 *
 * The text in the code is English and the key of the others: `languages/fr.json` has the French one.
 */
import { errors, fetched } from "./api.js";
import { prefs } from "./prefs.js";

const page = document.documentElement;

/** @type {Record<string, string>} */
let catalogue = {};

export const languages = (page.dataset.languages ?? "en").split(" ");
export const language = () => prefs.value.language || page.lang;

/** @type {Map<string, string>} */
const locales = new Map();

/** Returns the locale in which times and numbers are written. */
export function locale() {
  const wanted = language();
  if (!locales.has(wanted)) locales.set(wanted, findLocale(wanted));
  return locales.get(wanted) ?? wanted;
}

/** @param {string} wanted a language */
function findLocale(wanted) {
  const [first = wanted] = navigator.languages;
  if (wanted !== "en" || first.split("-")[0] === "en") return navigator.languages.find((each) => each.split("-")[0] === wanted) ?? wanted;
  // The browser writes date fields in its own language, so English text must have day and month in the same order.
  const parts = new Intl.DateTimeFormat(first, { day: "numeric", month: "numeric" }).formatToParts();
  return parts.find(({ type }) => type !== "literal")?.type === "day" ? "en-GB" : "en-US";
}

/** Loads the texts of the chosen language; when they do not come, English is better than an empty page. */
export async function loadLanguage() {
  page.lang = language();
  if (page.lang !== languages[0]) {
    catalogue = await fetched(`${page.dataset.files}/languages/${page.lang}.json`).then(({ text }) => JSON.parse(text)).catch(() => ({}));
    errors.explain = explain;
  }
}

const ERRORS = [
  { statuses: [0, 502, 503, 504], title: "The site is unavailable. Try again." },
  { statuses: [400, 422], title: "Correct this value." },
  { statuses: [401], title: "Log in again." },
  { statuses: [403], title: "You are not allowed to do this." },
  { statuses: [404], title: "This item does not exist." },
  { statuses: [409, 412], title: "This conflicts with the current data. Check it and try again." },
  { statuses: [413], title: "This is too large." },
  { statuses: [429], title: "Too many attempts. Wait and try again." },
];

/**
 * The API answers in English: say first, in the reader's language, what happened.
 * @param {number} status @param {string} detail
 */
function explain(status, detail) {
  if (t(detail) !== detail) return t(detail);
  const known = ERRORS.find((each) => each.statuses.includes(status));
  return `${t(known?.title ?? "The request failed.")} (${detail})`;
}

/**
 * Returns `text` in the language of the reader, each `{name}` in it replaced.
 * If `count` is a number, it chooses between a singular and a plural: `{count} alarm|{count} alarms`.
 * @param {string} text @param {Record<string, unknown>} [values]
 */
export function t(text, values = {}) {
  const { count } = values;
  const known = catalogue[text] ?? text;
  if (typeof count !== "number") return filled(known, values);
  const [one = "", several = one] = known.split("|");
  return filled(new Intl.PluralRules(language()).select(count) === "one" ? one : several, { ...values, count: number(count) });
}

/** @param {string} text @param {Record<string, unknown>} values */
function filled(text, values) {
  return text.replace(/\{(\w+)\}/g, (whole, name) => String(values[name] ?? whole));
}

/** Fields whose name in the API makes a poor title. */
const TITLES = [
  { name: "acked", title: "Acknowledged" },
  { name: "acked_by", title: "Acknowledged by" },
  { name: "api_key", title: "API key" },
  { name: "at", title: "Time" },
  { name: "ca_file", title: "CA file" },
  { name: "component", title: "Host" },
  { name: "connector", title: "Tool" },
  { name: "connector_name", title: "Source" },
  { name: "entities", title: "Hosts and services" },
  { name: "entity_id", title: "Host or service" },
  { name: "on", title: "Notify when" },
  { name: "pattern", title: "Conditions" },
  { name: "resource", title: "Service" },
  { name: "rrule", title: "Repeat" },
  { name: "events_count", title: "Event count" },
  { name: "happened", title: "Trigger" },
  { name: "oauth_client_id", title: "OAuth client ID" },
  { name: "oauth_client_secret", title: "OAuth client secret" },
  { name: "oauth_scope", title: "OAuth scope" },
  { name: "oauth_token_url", title: "OAuth token URL" },
  { name: "perimeter", title: "Scope" },
  { name: "sla", title: "SLA" },
  { name: "site_url", title: "Site URL" },
  { name: "t", title: "Time" },
  { name: "ticket_url", title: "Ticket URL" },
  { name: "timezone", title: "Time zone" },
  { name: "url", title: "URL" },
  { name: "url_path", title: "URL path" },
];

/**
 * Returns a name of the API as a title: `event_type` is "Event type".
 * @param {string} name
 */
export function title(name) {
  const words = name.replace(/^_/, "").replaceAll(/[_-]/g, " ");
  return t(TITLES.find((each) => each.name === name)?.title ?? words.charAt(0).toUpperCase() + words.slice(1));
}

/** @param {number} value */
export const number = (value) => value.toLocaleString(locale());

/**
 * Returns a moment to the second, with its zone.
 * @param {number} seconds since the epoch
 */
export const exact = (seconds) =>
  new Date(seconds * 1000).toLocaleString(locale(), { dateStyle: "medium", timeStyle: "long" });

/**
 * Returns how long something lasts, in the largest unit that fits.
 * @param {number} seconds
 */
export function span(seconds) {
  const [unit, size] = UNITS.find(([, size]) => seconds >= size) ?? ["second", 1];
  return new Intl.NumberFormat(locale(), { style: "unit", unit, unitDisplay: "long" }).format(seconds / size);
}

/**
 * Returns a moment in few words.
 * @param {number} seconds since the epoch
 */
export const brief = (seconds) =>
  new Date(seconds * 1000).toLocaleString(locale(), { day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", second: "2-digit" });

/** @type {[Intl.RelativeTimeFormatUnit, number][]} */
const UNITS = [["day", 86400], ["hour", 3600], ["minute", 60], ["second", 1]];

/**
 * Returns how long ago a moment is, or in how long it comes.
 * @param {number} seconds since the epoch @param {number} now
 */
export function relative(seconds, now = Date.now() / 1000) {
  const distance = seconds - now;
  const [unit, size] = UNITS.find(([, size]) => Math.abs(distance) >= size) ?? ["second", 1];
  const written = (/** @type {Intl.RelativeTimeFormatStyle} */ style) =>
    new Intl.RelativeTimeFormat(locale(), { numeric: "always", style }).format(Math.trunc(distance / size), unit);
  // In French the shortest form of "3 minutes ago" is "-3 min".
  return /^[-−+]/.test(written("narrow")) ? written("short") : written("narrow");
}
