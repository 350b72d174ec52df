/** What becomes of a test message. */
import { html, useEffect, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { t } from "../base/text.js";

/** Milliseconds between two looks. */
const PAUSE = 1000;

/** @param {{id: string}} props the id of its notification */
export function Delivery({ id }) {
  const [isWaiting, setWaiting] = useState(true);
  const { page, error } = usePage(`/api/v1/notifications/${id}`, {}, isWaiting ? PAUSE : 0, "/api/v1/notifications/{notification_id}");
  const found = page?.data[0] ?? { state: "waiting" };
  useEffect(() => setWaiting(found.state === "waiting"), [found.state]);
  if (error && !page) return html`<p role="status" class="error">${error}</p>`;
  return html`<p role="status" class=${found.reason ? "error" : ""}>${found.receiver && html`<b>${found.receiver}</b> `}${said(found)} ${found.receipt || found.reason}</p>`;
}

/** @param {Record<string, any>} notification */
function said({ state, reason }) {
  if (state === "sent") return t("The test message is sent:");
  if (state === "failed") return t("The test message failed:");
  if (state === "folded") return t("The test message is part of a digest.");
  return reason ? t("The test message will be tried again:") : t("The test message is waiting…");
}
