/** The subscribers of a status page. */
import { call, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { number, t } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";
import { FileButton } from "../ui/file_button.js";
import { NotLoaded } from "../ui/placeholder.js";
import { asSearchText } from "../ui/query.js";
import { serviceChoice } from "./update_form.js";

/** @typedef {Record<string, any>} Item */

const SUBSCRIBERS = "/api/v1/status-pages/{rule_id}/subscribers";
const IMPORTS = "/api/v1/status-pages/{rule_id}/subscriber-imports";
const MAX_SHOWN = 20;
const REFRESH_MS = 10_000;
const LANGUAGES = new Map(Object.entries({ en: "English", fr: "Français" }));

/** @type {Item} */
const STATES = { subscribed: { label: "Subscribed" }, unconfirmed: { label: "Not confirmed" }, suspended: { label: "Suspended" } };

/** @param {{page: Item, changed: () => void}} props */
export function Subscribers({ page, changed }) {
  const path = SUBSCRIBERS.replace("{rule_id}", page.id);
  const [search, setSearch] = useState("");
  const { page: found, error } = usePage(path, { search: asSearchText(search), limit: MAX_SHOWN }, REFRESH_MS, SUBSCRIBERS);

  const add = () =>
    ask(
      t("Add a subscriber"),
      subscriberSchema(page),
      (given) => {
        const services = given.services?.map((/** @type {Item} */ each) => each.business_service);
        return post(path, { ...given, services }).then(changed);
      },
      { button: t("Add") },
    );
  const importFile = (/** @type {string} */ content, /** @type {string} */ name) => {
    const send = (/** @type {Item} */ given) => post(IMPORTS.replace("{rule_id}", page.id), { ...given, content });
    const effect = async (/** @type {Item} */ given) => html`<${ImportPreview} rows=${(await send({ ...given, dry_run: true })).data} />`;
    const language = { ...operation("POST", IMPORTS)?.body?.properties.language, "x-labels": LANGUAGES };
    ask(t("Import {name}", { name }), { properties: { language } }, (given) => send(given).then(changed), { button: t("Import"), effect });
  };
  const remove = (/** @type {Item} */ { id, address }) =>
    confirm(t("Unsubscribe {address}?", { address }), () => call("DELETE", `${path}/${id}`).then(changed));
  const names = serviceChoice(page)["x-labels"];
  const row = (/** @type {Item} */ subscriber) => html`<li key=${subscriber.id}>
    <span class="what">${subscriber.address}</span><b>${t(STATES[subscriber.state].label)}</b>
    <p>${subscriber.services.map((/** @type {string} */ id) => names.get(id) ?? id).join(", ") || t("All services")}</p>
    ${subscriber.queued > 0 && html`<p>${t("Queued mails: {count}", { count: subscriber.queued })}</p>`}
    ${subscriber.error && html`<p class="error">${subscriber.error}</p>`}
    ${may(operation("DELETE", `${SUBSCRIBERS}/{subscriber_id}`)) && html`<button class="quiet" onClick=${() => remove(subscriber)}>${t("Remove")}</button>`}</li>`;
  const hidden = found ? found.total - found.data.length : 0;
  const searchBox = html`<input type="search" aria-label=${t("Find a subscriber")} placeholder=${t("Find a subscriber")}
    value=${search} onInput=${(/** @type {any} */ event) => setSearch(event.currentTarget.value)} />`;
  return html`<h3>${t("Subscribers")}${found && ` (${number(found.total)})`}</h3>
    ${page.subscriptions ? html`<${MailServerWarning} id=${page.mail_server} />` : html`<p>${t("To mail its updates, edit the page and turn on its subscriptions.")}</p>`}
    ${page.subscriptions && may(operation("POST", SUBSCRIBERS)) && html`<button onClick=${add}>${t("Add a subscriber")}</button>`}
    ${page.subscriptions && may(operation("POST", IMPORTS)) && html` <${FileButton} label=${t("Import a file")} accept=".csv,.tsv,.txt" onRead=${importFile} />`}
    ${(hidden > 0 || search) && searchBox}
    ${!found && html`<${NotLoaded} error=${error} />`}
    <ol class="steps">${found?.data.map(row)}</ol>
    ${hidden > 0 && html`<p>${t("{count} more", { count: hidden })}</p>`}`;
}

/** @param {{rows: Item[]}} props */
function ImportPreview({ rows }) {
  const group = (/** @type {string} */ outcome, /** @type {string} */ title) => {
    const matching = rows.filter((row) => row.outcome === outcome);
    const items = matching
      .slice(0, MAX_SHOWN)
      .map((row) => html`<li>${row.address} <small class="error">${row.reason && t("Line {line}: {reason}", row)}</small></li>`);
    return matching.length > 0 && html`<h3>${title} (${number(matching.length)})</h3><ul>${items}</ul>`;
  };
  return html`<p>${t("Dry run: nothing is saved yet.")} ${t("These addresses get updates without having to confirm.")}</p>
    ${group("refused", t("Skipped rows"))}${group("added", t("Added"))}${group("changed", t("Changed"))}${group("unchanged", t("Unchanged"))}`;
}

/** @param {{id?: string}} props */
function MailServerWarning({ id = "default" }) {
  const servers = usePage("/api/v1/mail-servers", { search: id }).page;
  const isMissing = servers && !servers.data.some((/** @type {Item} */ each) => each.id === id);
  return (
    isMissing &&
    html`<p class="error">${t("No mail can be sent. Add a mail server with the id {id} under On call › Configure › Mail servers.", { id })}</p>`
  );
}

/** @param {Item} page */
function subscriberSchema(page) {
  const { address, language, services } = operation("POST", SUBSCRIBERS)?.body?.properties ?? {};
  const items = { required: ["business_service"], properties: { business_service: serviceChoice(page) } };
  return {
    required: ["address"],
    properties: {
      address,
      language: { ...language, "x-labels": LANGUAGES },
      services: { ...services, items, "x-item": { title: "Service {number}", label: "Add a business service" } },
    },
  };
}
