/** The welcome screen of a site without alarms: how to send the first event. */
import { address, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { Copied } from "../ui/copy.js";
import { complain } from "../ui/toast.js";

const EVENT = { connector: "console", connector_name: "first", event_type: "check", component: "web1", resource: "disk", state: 2, output: "disk is full", perf_data: "/=95%;80;90" };

const KEYS = "/api/v1/me/keys";

/**
 * @param {string} key
 * @returns {{title: string, text: string}[]}
 */
const ways = (key) => [
  { title: t("On the Canopsis server"), text: `send-event --component web1 --resource disk --state 2 --output 'disk is full'` },
  {
    title: t("From any host, with an API key"),
    text: `curl ${location.origin}${address("/api/v1/events")} \\\n  -H "X-Canopsis-Authkey: ${key}" \\\n  -H 'Content-Type: application/json' \\\n  -d '${JSON.stringify({ ...EVENT, connector: "shell", connector_name: "first" })}'`,
  },
];

export function Welcome() {
  const [sent, setSent] = useState(false);
  const [key, setKey] = useState("$KEY");
  const make = () => post(KEYS, { id: `first-event-${Date.now()}` }).then((found) => setKey(found.data[0].authkey), complain);
  const send = () => post("/api/v1/events", EVENT).then(() => setSent(true), complain);
  return html`<section class="welcome">
    <h2>${t("No alarms yet")}</h2>
    <p>${t("An alarm opens when an event is not OK. Send one to see it here.")}</p>
    ${may(operation("POST", "/api/v1/events")) && html`<button class="main" disabled=${sent} onClick=${send}>${t(sent ? "Sent…" : "Send a test event")}</button>`}
    ${ways(key).map((each) => html`<h3>${each.title}</h3><${Copied} key=${each.text} text=${each.text} />`)}
    ${may(operation("POST", KEYS)) && key === "$KEY" && html`<button onClick=${make}>${t("Create an API key")}</button>`}
    <p><a href=${address("/api/docs")}>${t("API documentation")}</a></p>
  </section>`;
}
