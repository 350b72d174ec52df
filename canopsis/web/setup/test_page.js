/** Opens a real test alarm, and shows who is notified of it. */
import { post } from "../base/api.js";
import { destinationInWords, personName, useDirectory } from "../base/directory.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { brief, t } from "../base/text.js";
import { complain } from "../ui/toast.js";

/** @typedef {Record<string, any>} Item */

const POLL_MS = 1000;
const ENDS_AFTER_SECONDS = 3600;

/** @param {{close: () => void}} props */
export function TestPage({ close }) {
  const { teams } = useDirectory();
  const [team, setTeam] = useState("");
  // Each test has its own service, so that it starts at the first step of the rule.
  const [service, setService] = useState("");
  const send = (/** @type {string} */ resource, /** @type {number} */ state) => {
    const source = { connector: "console", connector_name: "test-page", component: "test-page", resource };
    const expiry = { alert_fingerprint: "test", alert_ends: Date.now() / 1000 + ENDS_AFTER_SECONDS };
    return post("/api/v1/events", { ...source, ...expiry, state, team, output: t("This is a test: nothing is wrong.") });
  };
  const start = () => {
    const name = `test-${Date.now().toString(36)}`;
    send(name, 2).then(() => setService(name), complain);
  };
  const end = () => send(service, 0).then(close, complain);
  if (service) {
    return html`<div class="test-page"><${Deliveries} service=${service} close=${close} />
      <footer><button class="main" onClick=${end}>${t("End the test")}</button></footer></div>`;
  }
  return html`<div class="test-page">
    <p>${t("This opens a critical alarm on the host test-page. Your rules really notify and escalate, until you end the test or for one hour.")}</p>
    ${
      teams.length > 0 &&
      html`<label class="field"><span class="label">${t("Team")}</span>
      <select value=${team} onChange=${(/** @type {any} */ event) => setTeam(event.currentTarget.value)}><option value="">${t("(none)")}</option>
        ${teams.map(({ id, name }) => html`<option value=${id}>${name || id}</option>`)}</select></label>`
    }
    <footer><button class="quiet" onClick=${close}>${t("Cancel")}</button><button class="main" onClick=${start}>${t("Open the test alarm")}</button></footer>
  </div>`;
}

/**
 * Returns the screen on which a failed delivery is fixed. It opens in another tab, so that the test can be watched and ended.
 * @param {string | undefined} destination @param {string} rule
 */
function settingOf(destination, rule) {
  if (!destination) return { screen: "notification-rules", item: rule };
  if (destination.includes("@")) return { screen: "mail-servers", item: "default" };
  if (/^(push|slack):/.test(destination)) return { screen: "people", item: destination.split(":")[1] };
  return { screen: "receivers", item: destination.split("/")[0] };
}

/** @param {{service: string, close: () => void}} props */
function Deliveries({ service, close }) {
  const entity_id = `resource:test-page/${service}`;
  const alarm = usePage("/api/v1/alarms", { entity_id }, POLL_MS).page?.data[0];
  const { page, error } = usePage("/api/v1/notifications", { entity_id }, POLL_MS);
  const isDelivered = page?.data.some((/** @type {Item} */ message) => message.state === "sent");
  const showAlarm = (/** @type {MouseEvent} */ event) => {
    follow(event);
    close();
  };
  const rung = (/** @type {Item} */ { created, receiver, rule, happened, state, reason }) =>
    html`<li><small>${brief(Date.parse(created) / 1000)} ${happened.includes("escalation") && `· ${t("Escalation")}`}</small>
      <b>${receiver ? destinationInWords(receiver) : rule}: ${t(state)}</b>
      ${reason && state !== "withdrawn" && html`<span class="error">${reason} <a href=${link(settingOf(receiver, rule))} target="_blank">${t("Open the setting")}</a></span>`}</li>`;
  return html`<div role="status">
    <p>${alarm ? t("The alarm is open. Its messages appear here.") : t("Opening the alarm…")}</p>
    <ol class="ladder">${page && [...page.data].reverse().map(rung)}</ol>
    ${alarm?.ack && html`<p class="works">${t("{name} acknowledged: it works.", { name: personName(alarm.ack.author) })}</p>`}
    ${isDelivered && !alarm?.ack && html`<p>${t("Now ask the recipient to press Acknowledge in the message.")}</p>`}
    ${alarm && page?.total === 0 && html`<p><small>${t("No message yet. A rule waits 5 seconds, unless it sets another delay.")}</small></p>`}
    ${error && html`<p class="error">${error}</p>`}
    ${alarm && html`<p><a href=${link({ item: alarm._id })} onClick=${showAlarm}>${t("See who is notified next, and why")}</a></p>`}
  </div>`;
}
