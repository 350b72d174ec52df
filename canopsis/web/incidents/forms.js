/** The dialogs of a major incident. Each calls `done` after it has changed something. */
import { call, get, post } from "../base/api.js";
import { addressInWords, loadDirectory } from "../base/directory.js";
import { operation } from "../base/document.js";
import { optionalItems } from "../base/loading.js";
import { may, me } from "../base/me.js";
import { t } from "../base/text.js";
import { BUSINESS_SERVICES } from "../business_services/health.js";
import { ask, confirm } from "../forms/ask.js";
import { askForUpdate, MessageInput } from "../status_pages/update_form.js";
import { say } from "../ui/toast.js";
import { INCIDENT, INCIDENTS, showIncident } from "./paths.js";

/** @typedef {Record<string, any>} Item */

export const STATUS_PAGES = "/api/v1/status-pages";

/** @param {Item} incident */
export const pathOf = (incident) => `${INCIDENTS}/${incident._id}`;

async function loadCommonFields() {
  const names = new Map((await optionalItems(BUSINESS_SERVICES)).map(({ id, name }) => [id, name || id]));
  const choice = { type: "string", title: "Business service", enum: [...names.keys()], "x-labels": names };
  const services = {
    type: "array",
    default: [],
    description: t("Those of its alarms are included anyway."),
    items: { properties: { id: choice }, required: ["id"] },
    "x-item": { title: "Service {number}", label: "Add a business service" },
  };
  return {
    title: { type: "string", default: "", description: t("For your colleagues. It is never published.") },
    severity: { type: "integer", enum: [1, 2, 3], default: 2, description: t("1 is the worst.") },
    ...(names.size > 0 && { business_services: services }),
  };
}

/** @param {Item} values @returns {Item} */
const bodyOf = (values) => ({ ...values, business_services: (values.business_services ?? []).map((/** @type {Item} */ each) => each.id) });

/** @param {string[]} [alarms] the ids of its first alarms */
export async function askToDeclare(alarms = []) {
  const declare = (/** @type {Item} */ values) => post(INCIDENTS, { ...bodyOf(values), alarms }).then(showIncident);
  const summary = () => t("You become its lead. Nobody is paged, and nothing is published yet.");
  const schema = { properties: await loadCommonFields(), required: ["title"], "x-summary": summary };
  ask(t("Declare a major incident"), schema, declare, { button: t("Declare") });
}

/** @param {Item} incident @param {() => void} done */
export async function askToEdit(incident, done) {
  const phase = { type: "string", enum: ["investigating", "identified", "monitoring", "resolved"] };
  const properties = { ...(await loadCommonFields()), phase, began: { type: "string", format: "date-time" } };
  /** @type {Item} */
  const value = {
    ...incident,
    began: new Date(Math.floor(incident.began) * 1000).toISOString(),
    business_services: incident.business_services.map((/** @type {string} */ id) => ({ id })),
  };
  const save = (/** @type {Item} */ values) => {
    // Only changes are sent, because a colleague may have changed another field meanwhile.
    const before = bodyOf(value);
    const changed = Object.entries(bodyOf(values)).filter(([name, each]) => String(each) !== String(before[name]));
    return call("PATCH", pathOf(incident), { body: Object.fromEntries(changed) }).then(done);
  };
  const pages = incident.open && mayPublish() ? await loadOngoingPages(incident) : "";
  const summary = (/** @type {Item} */ values) =>
    pages && values.phase === "resolved" && t("It is shown as resolved on {pages}, and the subscribers get a mail.", { pages });
  ask(t("Edit"), { properties, required: ["title"], "x-summary": summary }, save, { value, skipsUnchanged: true, button: t("Save") });
}

/** @param {Item} incident @param {{name: string, label: string}} role @param {() => void} done */
export async function askForRole(incident, role, done) {
  const { contacts, rotas } = await loadDirectory();
  const addresses = [...rotas.map(({ id }) => `rota:${id}`), ...contacts.map(({ id }) => `contact:${id}`)];
  const labels = new Map(addresses.map((each) => [each, addressInWords(each)])).set("", t("Me"));
  const to = { type: "string", title: "Person", enum: addresses, "x-labels": labels, description: t("Anybody else is paged at once.") };
  const assign = async (/** @type {Item} */ values) => {
    const [{ name, page }] = (await post(`${pathOf(incident)}/roles`, { ...values, role: role.name })).data;
    if (page) say({ text: t("Paging {names}.", { names: name }) });
    done();
  };
  ask(t(role.label), { properties: { to } }, assign, { button: t("Assign") });
}

/** @param {Item} incident @param {Item} page @returns {Promise<Item | undefined>} */
async function loadLastUpdate(incident, page) {
  const ids = incident.publications
    .filter((/** @type {Item} */ each) => each.page === page.id)
    .map((/** @type {Item} */ each) => each.incident);
  if (!ids.length) return undefined;
  return (await get(`${STATUS_PAGES}/${page.id}/updates`)).data.find((/** @type {Item} */ each) => ids.includes(each.incident));
}

/** The public state of a business service, by its own state: OK, warning or critical. */
const PUBLIC_STATES = ["operational", "degraded", "outage"];

/**
 * Returns the services that the next update begins with. One that was down and has recovered is not proposed as down.
 * @param {Item} incident @param {Item} page @param {Item | undefined} last the last update on that page
 */
async function proposeServices(incident, page, last) {
  const states = new Map((await optionalItems(BUSINESS_SERVICES)).map(({ id, state }) => [id, PUBLIC_STATES[state]]));
  const onPage = page.services.map((/** @type {Item} */ service) => service.business_service);
  /** @type {string[]} */
  const wentDown = incident.downtimes
    .filter((/** @type {Item} */ downtime) => downtime.down > 0 && onPage.includes(downtime.business_service))
    .map((/** @type {Item} */ downtime) => downtime.business_service);
  const hasRecovered = (/** @type {string} */ id) => wentDown.includes(id) && states.get(id) === "operational";
  if (last && last.phase !== "resolved") {
    return last.services.map((/** @type {Item} */ service) =>
      hasRecovered(service.business_service) ? { ...service, state: "operational" } : service,
    );
  }
  return wentDown.map((id) => ({ business_service: id, state: states.get(id) ?? "outage" }));
}

/** @param {Item} incident @param {Item} page @param {() => void} done */
export async function askToPublish(incident, page, done) {
  const last = await loadLastUpdate(incident, page);
  // Any preselected phase would either reopen the public incident or resolve this one.
  const mustChoosePhase = incident.open && last?.phase === "resolved";
  // The incident's own title is not offered, because it often names a host.
  const value = {
    title: last?.title,
    phase: mustChoosePhase ? null : incident.phase,
    services: await proposeServices(incident, page, last),
  };
  const publish = async (/** @type {Item} */ update) => {
    await post(`${pathOf(incident)}/updates`, { ...update, page: page.id });
    say({ text: t("Published on {page}.", { page: page.title }) });
    done();
  };
  askForUpdate(page, value, publish, { heading: t("Publish on {page}", { page: page.title }), isResolved: last?.phase === "resolved" });
}

export const mayPublish = () => may(operation("POST", `${INCIDENT}/updates`)) && !me.value?.bounded.includes("incidents:act");

/** Returns the titles of the status pages that show an incident as ongoing. @param {Item} incident */
async function loadOngoingPages(incident) {
  const pages = await optionalItems(STATUS_PAGES);
  const updates = await Promise.all(pages.map((page) => loadLastUpdate(incident, page)));
  return pages
    .filter((_, index) => (updates[index]?.phase ?? "resolved") !== "resolved")
    .map((page) => page.title)
    .join(", ");
}

/** @param {Item} incident @param {() => void} done */
export async function askToResolve(incident, done) {
  const pages = await loadOngoingPages(incident);
  const title = t("Resolve this major incident?");
  const resolve = (/** @type {Item} */ values = {}) =>
    call("PATCH", pathOf(incident), { body: { ...values, phase: "resolved" } }).then(done);
  if (pages && mayPublish()) {
    const message = { type: "string", title: "Public message", default: t("This incident is resolved."), "x-control": MessageInput };
    const summary = () => t("This also resolves it on {pages}, and mails the subscribers. Alarms that still fail stay open.", { pages });
    const schema = { properties: { public_message: message }, required: ["public_message"], "x-summary": summary };
    ask(title, schema, resolve, { button: t("Resolve") });
    return;
  }
  const text = pages
    ? t("{pages} will still show it as ongoing, until you publish a last update.", { pages })
    : t("Alarms that still fail stay open. Nothing is published.");
  confirm(title, resolve, { text, button: t("Resolve") });
}

/** @param {Item} incident @param {() => void} done */
export async function askToDelete(incident, done) {
  const pages = await loadOngoingPages(incident);
  const lost = t("Its timeline is lost. Published updates stay.");
  const text = pages ? `${lost} ${t("It is shown as resolved on {pages}, and the subscribers get a mail.", { pages })}` : lost;
  confirm(t("Delete {id}?", { id: incident.title }), () => call("DELETE", pathOf(incident)).then(done), { text, button: t("Delete") });
}
