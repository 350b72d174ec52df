/** Says what relies on a person: their duties, and the tools that use their keys. */
import { html } from "../base/html.js";
import { locale, t } from "../base/text.js";
import { say } from "../ui/toast.js";

/** @typedef {Record<string, any>} Person */
/** @typedef {{kind: string, name: string, start: number, stop: number}} Duty */

/** @param {number} seconds */
const formatTime = (seconds) => new Date(seconds * 1000).toLocaleString(locale(), { dateStyle: "medium", timeStyle: "short" });

/** @param {Duty} duty */
function describeDuty({ kind, name, start, stop }) {
  if (kind === "rota") return t("Takes turns in the rota {name}", { name });
  const values = { name, start: formatTime(start), stop: formatTime(stop) };
  return kind === "override"
    ? t("Has an override in the rota {name} from {start} to {stop}", values)
    : t("Stands in for {name} from {start} to {stop}", values);
}

/** @param {Person} person @returns {string[]} */
function listDependents({ duties, login }) {
  const tools = login?.connected_tools ?? [];
  return [...duties.map(describeDuty), ...tools.map((/** @type {string} */ tool) => t("The tool {tool} uses this login", { tool }))];
}

/** @param {{person: Person}} props */
export function Dependents({ person }) {
  const lines = listDependents(person);
  return lines.length > 0 && html`<ul class="person-duties">${lines.map((line) => html`<li>${line}</li>`)}</ul>`;
}

/**
 * Confirms that a login is disabled, and warns of whatever still relies on it.
 * @param {Person} person
 */
export function reportDisabled(person) {
  const [details, name] = [listDependents(person), person.name || person.login.id];
  if (details.length) say({ text: t("{name} can no longer log in and is not paged. Still to hand over:", { name }), details, bad: true });
  else say({ text: t("{name} can no longer log in and is not paged.", { name }) });
}
