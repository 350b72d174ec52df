/** Each person's hours on call in a period, for pay. */
import { address } from "../base/api.js";
import { useDirectory } from "../base/directory.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { locale, t } from "../base/text.js";
import { daysInWords } from "../ui/periods.js";
import { NotLoaded } from "../ui/placeholder.js";
import { PeriodChoice } from "./screen.js";

/** @typedef {Record<string, any>} Item */

const HOURS = "/api/v1/report/hours";
const DEFAULT_NIGHT = "22:00-08:00";
const COLUMNS = ["total", "day", "night", "weekend", "holiday"];

export function OnCallHours() {
  const { period = "", team = "", rota = "", night = DEFAULT_NIGHT } = useStore(route);
  const query = { period, team, rota, night };
  return html`<main class="things report">
    <div class="tools"><h1>${t("Hours on call")}</h1>
      <${PeriodChoice} period=${period} first=${[["", t("Last month")]]} />
      <${RotaChoice} team=${team} rota=${rota} />
      <${NightChoice} night=${night} />
      <span class="count"></span>
      <span class="downloads">${t("Download")} <a href=${address(`${HOURS}/export`, query)} download>CSV</a></span>
    </div>
    <${Loaded} key=${JSON.stringify(query)} query=${query} />
  </main>`;
}

/** @param {{team: string, rota: string}} props */
function RotaChoice({ team, rota }) {
  const { teams, rotas } = useDirectory();
  const choose = (/** @type {any} */ event) => {
    const [kind, id] = event.currentTarget.value.split(":");
    change({ team: "", rota: "", ...(kind && { [kind]: id }) });
  };
  const group = (/** @type {string} */ label, /** @type {string} */ kind, /** @type {Item[]} */ items) =>
    items.length > 0 &&
    html`<optgroup label=${label}>${items.map((item) => html`<option value=${`${kind}:${item.id}`}>${item.name || item.id}</option>`)}</optgroup>`;
  const chosen = (team && `team:${team}`) || (rota && `rota:${rota}`);
  return html`<select aria-label=${t("Team or rota")} value=${chosen} onChange=${choose}>
    <option value="">${t("All rotas")}</option>${group(t("Teams"), "team", teams)}${group(t("Rotas"), "rota", rotas)}</select>`;
}

/** @param {{night: string}} props */
function NightChoice({ night }) {
  const times = night.split("-");
  const timeField = (/** @type {string} */ label, /** @type {number} */ index) => {
    const set = (/** @type {any} */ { currentTarget: field }) => {
      const changed = times.map((time, place) => (place === index ? field.value : time));
      if (field.validity.valid) change({ night: changed.join("-") }, { replace: true });
    };
    return html`<input type="time" required aria-label=${label} value=${times[index]} onChange=${set} />`;
  };
  return html`<span class="night">${t("Night")} ${[t("Night begins"), t("Night ends")].map(timeField)}</span>`;
}

/** @param {{query: Record<string, string>}} props */
function Loaded({ query }) {
  const { page, error } = usePage(HOURS, query);
  return html`<section class="list" tabindex="0" aria-label=${t("Hours on call")} aria-busy=${!page && !error}>
    ${!page && html`<${NotLoaded} error=${error} />`}
    ${page && html`<${Hours} hours=${page.data[0]} />`}
  </section>`;
}

/** @param {{hours: Item}} props */
function Hours({ hours }) {
  const notes = [
    !hours.is_complete && t("This period has not ended, so it is counted until now."),
    t("Each hour is counted once: as a holiday, or else as weekend, or else as night or day, in the person's time zone."),
    t("A rota's hours count from its creation, and no later edit changes them."),
  ];
  return html`<h2>${daysInWords(/** @type {any} */ (hours))}</h2>
    <p class="notes">${notes.filter(Boolean).join(" ")}</p>
    ${hours.people.length ? html`<${HoursTable} people=${hours.people} />` : html`<p class="empty">${t("Nobody was on call in this period.")}</p>`}`;
}

/** @param {{people: Item[]}} props */
function HoursTable({ people }) {
  /** @type {Record<string, string>} */
  const positions = { first: t("First on call"), second: t("Second on call"), shadow: t("Shadow") };
  const header = [t("Person"), t("Position"), t("Total"), t("Daytime"), t("Night"), t("Weekend"), t("Holiday"), t("Rotas"), t("Time zone")];
  const row = (/** @type {Item} */ person) => html`<tr><th scope="row">${person.name}</th><td>${positions[person.position]}</td>
    ${COLUMNS.map((name) => html`<td>${person[name].toLocaleString(locale(), { minimumFractionDigits: 2 })}</td>`)}
    <td>${person.rotas.join(", ")}</td><td>${person.timezones.join(", ")}</td></tr>`;
  return html`<div class="card"><div class="scrolls" tabindex="0"><table>
    <thead><tr>${header.map((title) => html`<th scope="col">${title}</th>`)}</tr></thead>
    <tbody>${people.map(row)}</tbody></table></div></div>`;
}
