/** The page of one major incident: its actions, roles, alarms and timeline. */
import { call, get, post } from "../base/api.js";
import { destinationInWords } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, follow, link, route } from "../base/route.js";
import { brief, exact, language, t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { confirm } from "../forms/ask.js";
import { worded } from "../forms/control.js";
import { useUnsavedText } from "../forms/unsaved.js";
import { download } from "../ui/copy.js";
import { lasted, State, STATES } from "../ui/format.js";
import { Menu } from "../ui/menu.js";
import { Loading } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { PagedInWords } from "../why/findings.js";
import { askForRole, askToDelete, askToEdit, askToPublish, askToResolve, mayPublish, pathOf, STATUS_PAGES } from "./forms.js";
import { severityOf } from "./links.js";
import { INCIDENT, INCIDENTS } from "./paths.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {{incident: Item, changed: () => void}} Props */

const REFRESH_MS = 5000;
const FIRST_ALARMS = 10;
const ROLES = [
  { name: "lead", label: "Incident lead" },
  { name: "communicator", label: "Communicator" },
];

const mayAct = () => may(operation("PATCH", INCIDENT));

/** @param {Item} incident */
export const durationOf = ({ began, resolved }) => lasted(Math.max(0, Math.round((resolved ?? Date.now() / 1000) - began)));

/** @param {{id: string}} props */
export function IncidentPage({ id }) {
  const path = `${INCIDENTS}/${encodeURIComponent(id)}`;
  const { page, error, reload } = usePage(path, {}, REFRESH_MS, INCIDENT);
  const timeline = usePage(`${path}/timeline`, { language: language() }, REFRESH_MS, `${INCIDENT}/timeline`);
  const changed = () => {
    reload();
    timeline.reload();
  };
  const incident = page?.data[0];
  const props = { incident, changed };
  return html`<main class="incident" tabindex="0">
    <a class="back" href=${link({ ...route.value, item: "" })} onClick=${follow}>‹ ${t("All major incidents")}</a>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    ${!incident && !error && html`<${Loading} />`}
    ${
      incident &&
      html`<header><div><h1>${incident.title}</h1>
        <span class="severity ${incident.open ? "open" : ""}">${severityOf(incident)} · ${worded("phase", incident.phase)}</span></div>
        <${Actions} ...${props} /></header>
      <div class="incident-columns">
        <section><${Facts} ...${props} /></section>
        <section class="incident-timeline" aria-label=${t("Timeline")}><h2>${t("Timeline")}</h2>
          ${mayAct() && html`<${NoteForm} ...${props} />`}
          <ol class="steps">${timeline.page?.data.map(entryRow).reverse()}</ol>
          ${incident.truncated && html`<p class="explained">${t("Some followers or entries are missing, because there are too many.")}</p>`}
        </section>
        <${Alarms} ...${props} />
      </div>`
    }
  </main>`;
}

/** @param {Props} props */
function Actions({ incident, changed }) {
  /** @type {Item[]} */
  const allPages = usePage(STATUS_PAGES, { limit: 1000 }).page?.data ?? [];
  const pages = allPages.filter(({ access = "off" }) => access !== "off");
  const isOnePage = pages.length === 1;
  const publishButtons = pages.map(
    (page) => html`<button class=${isOnePage ? "main" : ""} onClick=${() => askToPublish(incident, page, changed).catch(complain)}>
      ${isOnePage ? t("Publish an update") : page.title}</button>`,
  );
  const titlesOf = (/** @type {string[]} */ ids = []) => ids.map((id) => pages.find((page) => page.id === id)?.title ?? id).join(", ");
  const [ongoingOn, resolvedOn] = [titlesOf(incident.ongoing_on), titlesOf(incident.resolved_on)];
  const offersPublishing = pages.length > 0 && mayAct() && mayPublish();
  const saveReview = async () => {
    const [{ markdown }] = (await get(`${pathOf(incident)}/review`, { timezone: ownZone(), language: language() })).data;
    download(`review-${new Date(incident.began * 1000).toISOString().slice(0, 10)}.md`, markdown, "text/markdown");
  };
  const remove = () => askToDelete(incident, () => change({ item: "" })).catch(complain);
  return html`<div class="actions main-actions" role="group" aria-label=${t("Actions")}>
    ${offersPublishing && (isOnePage ? publishButtons : html`<${Menu} label=${t("Publish an update")}>${publishButtons}<//>`)}
    ${mayAct() && incident.open && html`<button onClick=${() => askToResolve(incident, changed).catch(complain)}>${t("Resolve")}</button>`}
    <${Menu} label=${t("More")}>
      ${mayAct() && html`<button onClick=${() => askToEdit(incident, changed).catch(complain)}>${t("Edit")}</button>`}
      <button onClick=${() => saveReview().catch(complain)}>${t("Save the review")}</button>
      ${may(operation("DELETE", INCIDENT)) && html`<button onClick=${remove}>${t("Delete")}</button>`}
    <//>
  </div>
  ${resolvedOn && html`<p class="error" role="status">${t("{pages} shows it as resolved. Resolve it here too, or publish an update.", { pages: resolvedOn })}</p>`}
  ${ongoingOn && html`<p class="error" role="status">${t("{pages} will still show it as ongoing, until you publish a last update.", { pages: ongoingOn })}</p>`}`;
}

/** @param {Props} props */
function Facts({ incident, changed }) {
  const roleRow = (/** @type {{name: string, label: string}} */ role) => {
    const label = t(role.label);
    const assign = () => askForRole(incident, role, changed).catch(complain);
    return html`<dt>${label}</dt><dd class="role">${incident[role.name] || t("Nobody")}
      ${mayAct() && incident.open && html`<button aria-label=${`${t("Assign")}: ${label}`} onClick=${assign}>${t("Assign")}</button>`}</dd>`;
  };
  const downtimeRow = (/** @type {Item} */ { business_service: item, name, down, ...other }) => {
    const parts = [
      other.excused && t("{duration} excused", { duration: lasted(other.excused) }),
      other.outside_hours && t("{duration} outside service hours", { duration: lasted(other.outside_hours) }),
      // The last few seconds never have data yet.
      other.no_data >= 60 && t("{duration} without data", { duration: lasted(other.no_data) }),
    ];
    return html`<dt><a href=${link({ screen: "business-services", item })} onClick=${follow}>${name}</a></dt>
      <dd>${[lasted(down), ...parts].filter(Boolean).join(", ")}</dd>`;
  };
  return html`<dl>${ROLES.map(roleRow)}<dt>${t("Began")}</dt><dd>${brief(incident.began)}</dd><dt>${t("Duration")}</dt><dd>${durationOf(incident)}</dd></dl>
    ${incident.downtimes.length > 0 && html`<h2>${t("Downtime")}</h2><dl>${incident.downtimes.map(downtimeRow)}</dl>`}`;
}

/** @param {Props} props */
function Alarms({ incident, changed }) {
  const [limit, setLimit] = useState(FIRST_ALARMS);
  const { alarms } = incident;
  if (!alarms.length) return null;
  const row = (/** @type {Item} */ { alarm_id: id, name, state, cause_id: causeId }) => {
    const label = t("Remove {name}", { name });
    const remove = () => call("DELETE", `${pathOf(incident)}/alarms/${id}`).then(changed);
    const askToRemove = () =>
      confirm(label, remove, { text: t("It leaves this incident, with its followers and their timeline entries.") });
    return html`<li><${State} state=${state} /><a href=${link({ screen: "alarms", item: id })} onClick=${follow}>${name}</a>
      ${!causeId && mayAct() && html`<button class="quiet" aria-label=${label} onClick=${askToRemove}>✕</button>`}</li>`;
  };
  const hidden = alarms.length - limit;
  return html`<section><h2>${t("Alarms")} <small>${alarms.length}</small></h2>
    <ul class="incident-alarms">${alarms.slice(0, limit).map(row)}</ul>
    ${hidden > 0 && html`<button class="quiet" onClick=${() => setLimit(Infinity)}>${t("{count} more", { count: hidden })}</button>`}</section>`;
}

/** @param {Props} props */
function NoteForm({ incident, changed }) {
  const [message, setMessage] = useUnsavedText(`${pathOf(incident)}/notes`);
  const [isBusy, setBusy] = useState(false);
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    setBusy(true);
    await post(`${pathOf(incident)}/notes`, { message }).then(() => setMessage(""), complain);
    setBusy(false);
    changed();
  };
  return html`<form class="incident-note" onSubmit=${submit}>
    <textarea rows="2" aria-label=${t("Private note")} placeholder=${t("Private note")} value=${message}
      onInput=${(/** @type {any} */ event) => setMessage(event.currentTarget.value)}></textarea>
    <button disabled=${isBusy || !message.trim()}>${t("Add")}</button></form>`;
}

/** @param {Item} entry */
function entryRow({ _id, t: time, kind, label, who, text }) {
  const tone = kind.startsWith("state_") ? STATES[Number(kind.at(-1))] : `entry-${kind}`;
  const isPage = kind === "step_page" || kind === "step_escalate";
  return html`<li key=${_id} class=${tone}><span class="what">${label}</span><time title=${exact(time)}>${brief(time)}</time><b>${destinationInWords(who)}</b>
    ${text && html`<p>${isPage ? html`<${PagedInWords} message=${text} />` : text}</p>`}</li>`;
}
