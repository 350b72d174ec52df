/** The report of a period, with its filters, downloads and settings. */
import { address, get } from "../base/api.js";
import { displayName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { mayRead, usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { language, t } from "../base/text.js";
import { localTime, zones } from "../base/zones.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { DAY_MS, recentPeriods, thisWeek } from "../ui/periods.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { Report } from "./report.js";

/** @typedef {Record<string, string>} Query */

const REPORT = "/api/v1/report";
const PEOPLE = `${REPORT}/people`;
const SETTINGS = "/api/v1/report-settings";
const REFRESH_MS = 15_000;
const KINDS = { team: "Teams", site: "Sites", business_service: "Business services" };

export function Reports() {
  const { period = "", team = "", site = "", business_service: service = "" } = useStore(route);
  const [revision, setRevision] = useState(0);
  const { page, error } = usePage(`${REPORT}/subjects`, {}, REFRESH_MS);
  const subjects = page?.data[0];
  if (!subjects) return html`<main class="things report"><section class="list"><${NotLoaded} error=${error} /></section></main>`;
  const chosen = Object.entries({ team, site, business_service: service }).filter(([, name]) => name);
  // Somebody with a scope has no report of everything, and begins with the first that they may see.
  const offered = Object.keys(KINDS).flatMap((kind) => subjects[kind].map((/** @type {string} */ name) => [kind, name]));
  const query = { period, ...Object.fromEntries(chosen.length || subjects.everything ? chosen : offered.slice(0, 1)) };
  const file = (/** @type {string} */ format) => {
    const people = (subjects.everything && mayRead(PEOPLE)) || "";
    return html`<a href=${address(`${REPORT}/export`, { ...query, format, language: language(), people })} download>${format.toUpperCase()}</a>`;
  };
  const maySet = mayRead(SETTINGS) && may(operation("PUT", `${SETTINGS}/{rule_id}`));
  const edit = () => editSettings(() => setRevision(revision + 1)).catch(complain);
  return html`<main class="things report">
    <div class="tools"><h1>${t("Reports")}</h1>
      <${PeriodChoice} period=${period} first=${[["", t("Last week")], [thisWeek(), t("This week")]]} />
      <${SubjectChoice} query=${query} subjects=${subjects} />
      <span class="count"></span>
      <span class="downloads">${t("Download")} ${["pdf", "csv", "json"].map(file)}</span>
      ${maySet && html`<button class="quiet" onClick=${edit}>${t("Settings")}</button>`}
    </div>
    <${Loaded} key=${JSON.stringify([query, revision])} query=${query} />
  </main>`;
}

/** @param {{query: Query}} props */
function Loaded({ query }) {
  const { page, error } = usePage(REPORT, query, REFRESH_MS);
  const people = usePage(PEOPLE, query, REFRESH_MS).page?.data ?? [];
  return html`<section class="list" tabindex="0" aria-label=${t("Reports")} aria-busy=${!page && !error}>
    ${!page && error && html`<${NotLoaded} error=${error} />`}
    ${!page && !error && html`<p class="empty" aria-busy="true">${t("Reading the history…")}</p>`}
    ${page && html`<${Report} report=${page.data[0]} people=${people} />`}
  </section>`;
}

/** @param {{period: string, first: string[][]}} props `first` has the names and labels of the choices before the months */
export function PeriodChoice({ period, first }) {
  const days = period.includes("/") ? period.split("/") : null;
  const daysAgo = (/** @type {number} */ count) => localTime(Date.now() - count * DAY_MS).split("T")[0];
  const otherDays = days ? period : `${daysAgo(14)}/${daysAgo(1)}`;
  const choices = [...first, ...recentPeriods(), [otherDays, t("Other days")]];
  if (!choices.some(([name]) => name === period)) choices.unshift([period, period]);
  const dayField = (/** @type {string} */ label, /** @type {number} */ index) => {
    const set = (/** @type {any} */ { currentTarget: field }) => {
      const changed = days?.map((day, place) => (place === index ? field.value : day)) ?? [];
      if (field.validity.valid) change({ period: changed.join("/") }, { replace: true });
    };
    return html`<input type="date" required min="1971-01-01" max="2199-12-31" aria-label=${label} value=${days?.[index]} onChange=${set} />`;
  };
  return html`<select aria-label=${t("Period")} value=${period} onChange=${(/** @type {any} */ event) => change({ period: event.currentTarget.value })}>
      ${choices.map(([name, label]) => html`<option value=${name}>${label}</option>`)}</select>
    ${days && [t("First day"), t("Last day")].map(dayField)}`;
}

/** @param {{query: Query, subjects: Record<string, any>}} props */
function SubjectChoice({ query, subjects }) {
  const kinds = Object.entries(KINDS).filter(([kind]) => subjects[kind].length);
  const chosen = Object.keys(KINDS).find((kind) => query[kind]);
  const choose = (/** @type {any} */ event) => {
    const [kind, ...name] = event.currentTarget.value.split(":");
    change({ team: "", site: "", business_service: "", ...(kind && { [kind]: name.join(":") }) });
  };
  /** @type {Record<string, any>[]} */
  const services = usePage("/api/v1/business-services", { limit: 1000 }).page?.data ?? [];
  const label = (/** @type {string} */ kind, /** @type {string} */ id) =>
    kind === "business_service" ? services.find((each) => each.id === id)?.name || id : displayName(kind, id);
  const options = (/** @type {string} */ kind) =>
    subjects[kind].map((/** @type {string} */ name) => html`<option value=${`${kind}:${name}`}>${label(kind, name)}</option>`);
  return (
    kinds.length > 0 &&
    html`<select aria-label=${t("Team, site or business service")} value=${chosen ? `${chosen}:${query[chosen]}` : ""} onChange=${choose}>
      ${subjects.everything && html`<option value="">${t("Everything")}</option>`}
      ${kinds.map(([kind, label]) => html`<optgroup label=${t(label)}>${options(kind)}</optgroup>`)}</select>`
  );
}

/** @param {() => void} changed */
async function editSettings(changed) {
  const stored = (await get(SETTINGS)).data[0] ?? {};
  const edited = new EditedItem(`${SETTINGS}/default`, stored, (settings) => ({ timezone: "UTC", site_info: "site", ...settings }));
  const fields = operation("PUT", `${SETTINGS}/{rule_id}`)?.body?.properties ?? {};
  const properties = {
    timezone: { ...fields.timezone, enum: zones(), format: "x-zone" },
    site_info: { ...fields.site_info, title: "Info that names the site" },
  };
  const save = (/** @type {Query} */ values) => edited.save({ description: edited.data.description, ...values }).then(changed);
  ask(t("Settings"), { properties }, save, { edited, button: t("Save") });
}
