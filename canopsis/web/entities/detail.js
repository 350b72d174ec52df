/** One entity: its facts, its comments, and what can be done with it. */
import { call } from "../base/api.js";
import { operation, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { DETAILS_REFRESH_MS, usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change } from "../base/route.js";
import { span, t, title } from "../base/text.js";
import { Affected } from "../business_services/affected.js";
import { askWhatIf, WHAT_IF } from "../business_services/what_if.js";
import { confirm } from "../forms/ask.js";
import { Related } from "../lists/related.js";
import { mayPlan } from "../maintenance/form.js";
import { maintain } from "../maintenance/quick.js";
import { Moment } from "../ui/format.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain, say } from "../ui/toast.js";
import { Availability } from "./availability.js";
import { Comments } from "./comments.js";
import { Fact, infosOf, NAMED, nameOf, ONE, ownOf, statusOf, titleOf, valueOf } from "./facts.js";
import { edit } from "./form.js";
import { Health } from "./health.js";

/** @typedef {import("./facts.js").Entity} Entity */

/** @param {{id: string, done: () => void}} props `done` reads the list again */
export function Detail({ id, done }) {
  const { page, error, reload: read } = usePage(placeOf(ONE, id), {}, DETAILS_REFRESH_MS, ONE);
  const found = page && { entity: page.data[0], etag: page.etag };
  const status = found && statusOf(found.entity);
  return html`<aside class="drawer entity" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    <header><h2>${nameOf(id)}<span>${found && title(found.entity.type)}${status && " · "}${status}</span></h2></header>
    ${!found && html`<${NotLoaded} error=${error} />`}
    ${found && html`<${Buttons} ...${found} after=${() => (read(), done())} done=${done} />
      ${found.entity.type === "component" && html`<${Health} host=${found.entity.name} /><h3>${t("Properties")}</h3>`}
      <${Facts} entity=${found.entity} /><${Affected} subject=${found.entity} /><${Availability} id=${id} /><${Comments} id=${id} /><${Related} entity=${found.entity} />`}
  </aside>`;
}

/** @param {{entity: Entity, after: () => void, done: () => void}} props */
function Buttons({ entity, after, done }) {
  const place = placeOf(ONE, entity._id);
  const name = nameOf(entity._id);
  const isHost = entity.type === "component";
  const enable = async (/** @type {boolean} */ enabled) => {
    await call("PATCH", place, { body: { enabled } });
    say({ text: t(enabled ? "{name} enabled" : "{name} disabled", { name }) });
    after();
  };
  const disable = () => confirm(t("Disable {name}? Its alarms are resolved and its events are dropped.", { name }), () => enable(false));
  const remove = () => confirm(t(isHost ? "Delete {name} and its services?" : "Delete {name}?", { name }), async () => {
    await call("DELETE", place);
    change({ item: "" });
    done();
  });
  return html`<div class="actions" role="group" aria-label=${t("Actions")}>
    ${may(operation("PATCH", ONE)) && html`<button onClick=${() => edit(entity, after)}>${t("Edit")}</button>
      ${entity.enabled === false ? html`<button onClick=${() => enable(true).catch(complain)}>${t("Enable")}</button>` : html`<button onClick=${disable}>${t("Disable")}</button>`}`}
    ${mayPlan() && html`<button onClick=${() => maintain([{ entity_id: entity._id, component: isHost ? entity.name : entity.component }], isHost).catch(complain)}>${t("Maintenance")}</button>`}
    ${isHost && may(operation("GET", WHAT_IF)) && html`<button onClick=${() => askWhatIf(entity.name)}>${t("What if it fails?")}</button>`}
    ${may(operation("DELETE", ONE)) && html`<button class="quiet" onClick=${remove}>${t("Delete")}</button>`}
  </div>`;
}

/** @param {{entity: Entity}} props */
function Facts({ entity }) {
  const facts = [...NAMED, ...infosOf(entity)].filter((fact) => (ownOf(entity, fact) ?? valueOf(entity.inherited, fact)) !== undefined);
  const note = (/** @type {string} */ fact) => (ownOf(entity, fact) === undefined ? t("From its host") : entity.pinned?.includes(fact) ? "" : t("From events"));
  const more = [
    { label: "Silent since", value: entity.silent_since && html`<${Moment} at=${entity.silent_since} />` },
    { label: "Last heard", value: entity.heard && html`<${Moment} at=${entity.heard} />` },
    { label: "Silent after", value: entity.watch && `${span(entity.watch.after)} (${entity.watch.rule || t("learnt")})` },
    { label: "Sources", value: entity.connectors?.map(nameOf).join(", ") },
    { label: "Imported from", value: entity.origins?.join(", ") },
    { label: "Created", value: html`<${Moment} at=${entity.created} />` },
  ];
  return html`<dl>${facts.map((fact) => html`<dt>${titleOf(fact)}</dt><dd><${Fact} entity=${entity} fact=${fact} /> <small>${note(fact)}</small></dd>`)}
    ${more.filter((each) => each.value).map((each) => html`<dt>${t(each.label)}</dt><dd>${each.value}</dd>`)}</dl>`;
}
