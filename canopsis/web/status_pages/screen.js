/** The status pages, with their addresses and their incident updates. */
import { address, call, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { brief, t } from "../base/text.js";
import { confirm } from "../forms/ask.js";
import { worded } from "../forms/control.js";
import { List } from "../lists/list.js";
import { Thing } from "../lists/thing.js";
import { Copied } from "../ui/copy.js";
import { complain } from "../ui/toast.js";
import { Subscribers } from "./subscribers.js";
import { askForUpdate } from "./update_form.js";

/** @typedef {Record<string, any>} Item */

const PAGES = "/api/v1/status-pages";
const LINK = `${PAGES}/{rule_id}/link`;
const UPDATES = `${PAGES}/{rule_id}/updates`;

/** @type {import("../lists/table.js").Cells} */
const CELLS = {
  access: (page) => worded("access", page.access),
  logo: (page) => page.logo?.match(/image\/(\w+)/)?.[1].toUpperCase(),
  services: (page) => page.services.map((/** @type {Item} */ each) => each.name).join(", "),
};

/** @param {{screen: import("../base/route.js").Screen}} props */
export const StatusPages = ({ screen }) => html`<${List} screen=${screen} cells=${CELLS} details=${Details} about=${About} />`;

/** @param {any} props those of Thing */
const Details = (props) => html`<${Thing} ...${props} hasOwnActions=${true} />`;

/** @param {{item: Item}} props */
function About({ item }) {
  const [revision, setRevision] = useState(0);
  const props = { page: item, changed: () => setRevision(revision + 1) };
  const { access = "off" } = item;
  return html`<section class="status-page" key=${revision}>
    ${access === "off" && html`<p>${t("Nobody can read this page. Edit its access to turn it on.")}</p>`}
    ${access === "link" && may(operation("GET", LINK)) && html`<${SecretLink} ...${props} />`}
    ${["private", "public"].includes(access) && html`<${Address} path=${`/status-page/${item.id}`} />`}
    <${Incidents} ...${props} />
    <${Subscribers} ...${props} />
  </section>`;
}

/** @param {{path: string}} props */
function Address({ path }) {
  const { href } = new URL(address(path), location.href);
  return html`<${Copied} text=${href} /><p><a href=${href} target="_blank" rel="noopener">${t("Open the page")}</a></p>`;
}

/** @param {{page: Item, changed: () => void}} props */
function SecretLink({ page, changed }) {
  const path = `${PAGES}/${page.id}/link`;
  const { page: found, error } = usePage(path, {}, 0, LINK);
  if (!found) return error && html`<p class="error" role="alert">${error}</p>`;
  const make = () => post(path).then(changed);
  if (!found.total) return html`<button class="main" onClick=${() => make().catch(complain)}>${t("Make a link")}</button>`;
  return html`<${Address} path=${found.data[0].path} />
    <button onClick=${() => confirm(t("Make a new link? The present one stops working."), make)}>${t("Make a new link")}</button>`;
}

/** @param {{page: Item, changed: () => void}} props */
function Incidents({ page, changed }) {
  const path = `${PAGES}/${page.id}/updates`;
  /** @type {Item[]} */
  const updates = usePage(path, {}, 0, UPDATES).page?.data ?? [];
  const publishing = operation("POST", UPDATES);
  const publish = (/** @type {Item} */ { incident, title, phase, services }) =>
    askForUpdate(page, incident ? { title, phase, services } : {}, (given) => post(path, { ...given, incident }).then(changed), {
      isResolved: phase === "resolved",
      subject: `${path} ${incident}`,
    });
  const withdraw = (/** @type {Item} */ update) =>
    confirm(t("Withdraw this update?"), () => call("DELETE", `${path}/${update._id}`).then(changed), {
      text: t("“{message}” leaves the page. Mail that is already sent cannot be recalled.", update),
    });
  const row = (/** @type {Item} */ update) => {
    const isLast = updates.find((each) => each.incident === update.incident) === update;
    return html`<li><span class="what">${update.title}</span><b>${worded("phase", update.phase)}</b><time>${brief(update.created)}, ${update.author}</time>
      <p>${update.message}</p>
      ${may(publishing) && isLast && html`<button onClick=${() => publish(update)}>${t("Add an update")}</button>`}
      ${may(operation("DELETE", `${UPDATES}/{update_id}`)) && html`<button class="quiet" onClick=${() => withdraw(update)}>${t("Withdraw")}</button>`}</li>`;
  };
  return html`<h3>${t("Incident updates")}</h3>
    ${may(publishing) && html`<button onClick=${() => publish({})}>${t("New incident")}</button>`}
    <ol class="steps">${updates.map(row)}</ol>`;
}
