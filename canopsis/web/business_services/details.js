/** One business service: its tree now or at a past moment, its SLA this month, and what can be done with it. */
import { call } from "../base/api.js";
import { dayNamed } from "../base/days.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { DETAILS_REFRESH_MS, usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, follow, link } from "../base/route.js";
import { exact, t } from "../base/text.js";
import { localTime } from "../base/zones.js";
import { askToDelete } from "../lists/removal.js";
import { mayPlan, plan } from "../maintenance/form.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { askForChange } from "./editor.js";
import { availabilityInWords, Budget, measuredPeriod } from "./figures.js";
import { BUSINESS_SERVICES, pathOf, percent, SLA } from "./health.js";
import { History } from "./history.js";
import { Members, Summary, useLevel } from "./tree.js";

/** @typedef {Record<string, any>} Service */

const ONE = `${BUSINESS_SERVICES}/{rule_id}`;
const SLA_REFRESH_MS = 60_000;

/** Callers with a scope may read business services, but not change them. */
export const mayEdit = () => may(operation("POST", `${BUSINESS_SERVICES}/preview`)) && may(operation("PUT", ONE));

/** @param {{id: string, at: string, changed: () => void}} props */
export function Details({ id, at, changed }) {
  const { page, error } = usePage(pathOf(id), {}, DETAILS_REFRESH_MS, ONE);
  const service = page?.data[0];
  // The key scrolls the panel back to the tree when a day of the history is chosen.
  return html`<aside key=${at} class="drawer business-service" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "", at: "" })}>✕</button>
    <header><h2>${service?.name || id}${service?.description && html`<span>${service.description}</span>`}</h2></header>
    ${!page && html`<${NotLoaded} error=${error} />`}
    ${
      page &&
      html`<${Buttons} service=${service} changed=${changed} />
      <${Tree} service=${service} at=${at} />
      <${Moment} at=${at} />
      <${ThisMonth} id=${id} />
      <p class="ways"><a href=${link({ business_service: id })} onClick=${follow}>${t("Alarms of its members")}</a>
        <a href=${link({ entity_id: `resource:business-services/${id}`, show: "all" })} onClick=${follow}>${t("Its own alarms")}</a></p>
      <${History} id=${id} />`
    }
  </aside>`;
}

/** @param {{service: Service, changed: () => void}} props */
function Buttons({ service, changed }) {
  const remove = () =>
    askToDelete(BUSINESS_SERVICES, service, async () => {
      await call("DELETE", pathOf(service.id));
      change({ item: "" });
      changed();
    }).catch(complain);
  const maintain = () => plan(dayNamed(), changed, { business_services: [service.id], with_members: true }).catch(complain);
  return html`<div class="actions" role="group" aria-label=${t("Actions")}>
    ${mayEdit() && html`<button onClick=${() => askForChange(service, changed).catch(complain)}>${t("Edit")}</button>`}
    ${mayPlan() && html`<button onClick=${maintain}>${t("Maintenance")}</button>`}
    ${mayEdit() && may(operation("DELETE", ONE)) && html`<button class="quiet" onClick=${remove}>${t("Delete")}</button>`}
  </div>`;
}

/** @param {{service: Service, at: string}} props */
function Tree({ service, at }) {
  const { page, error } = useLevel(service.id, at);
  const needs = String(service.needs ?? "all");
  const words = { all: t("Needs all of its members."), any: t("Needs any one of its members.") }[needs] ?? t("Needs: {needs}.", { needs });
  return html`<section aria-label=${t("Members")}>
    ${at && html`<p class="past">${t("As it was on {time}", { time: exact(Number(at)) })}</p>`}
    ${!page && html`<${NotLoaded} error=${error} />`}
    ${page && html`<${Summary} health=${page.data[0]} />${!at && html`<small>${words}</small>`}<${Members} level=${page.data[0]} at=${at} />`}
  </section>`;
}

/** @param {{at: string}} props */
function Moment({ at }) {
  const [typed, setTyped] = useState(Number(at) ? localTime(Number(at) * 1000) : "");
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    change({ at: typed ? String(new Date(typed).getTime() / 1000) : "" });
  };
  return html`<form class="moment" onSubmit=${submit}>
    <label>${t("Show it as it was on")}<input type="datetime-local" step="1" min="2000-01-01T00:00" value=${typed}
      onInput=${(/** @type {any} */ event) => setTyped(event.currentTarget.value)} /></label>
    <button>${t("Show")}</button>
    ${at && html`<button type="button" onClick=${() => change({ at: "" })}>${t("Now")}</button>`}
  </form>`;
}

/** @param {{id: string}} props */
function ThisMonth({ id }) {
  const figures = usePage(SLA, { business_service: id }, SLA_REFRESH_MS).page?.data[0];
  if (!figures) return "";
  return html`<h3>${t("SLA")}</h3>
    <p><a href=${link({ screen: "sla", item: id })} onClick=${follow}><b>${availabilityInWords(figures)}</b></a> ${measuredPeriod(figures)}
      ${figures.target !== null && html` <small>${t("target {target}", { target: percent(figures.target) })}</small>`}</p>
    <${Budget} figures=${figures} />`;
}
