/** The welcome screen of a site without alarms: the first event is one click away, the rest is in the set-up checklist. */
import { post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { mayRead } from "../base/loading.js";
import { may } from "../base/me.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { complain } from "../ui/toast.js";

const EVENT = { connector: "console", connector_name: "first", event_type: "check", component: "web1", resource: "disk", state: 2, output: "disk is full", perf_data: "/=95%;80;90" };

export function Welcome() {
  const [sent, setSent] = useState(false);
  const send = () => post("/api/v1/events", EVENT).then(() => setSent(true), complain);
  return html`<section class="welcome">
    <h2>${t("No alarms yet")}</h2>
    <p>${t("An alarm opens when an event is not OK. Send one to see it here.")}</p>
    ${may(operation("POST", "/api/v1/events")) && html`<button class="main" disabled=${sent} onClick=${send}>${t(sent ? "Sent…" : "Send a test event")}</button>`}
    ${mayRead("/api/v1/setup") && html`<p><a href=${link({ screen: "setup" })} onClick=${follow}>${t("Connect a tool")}</a></p>`}
  </section>`;
}
