/** What becomes of a test message. */
import { get } from "../base/api.js";
import { html, useEffect, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { complain } from "../ui/toast.js";

/** Milliseconds between two looks. */
const PAUSE = 1000;

/** @param {{id: string}} props the id of its notification */
export function Delivery({ id }) {
  const [found, setFound] = useState(/** @type {Record<string, any>} */ ({ state: "waiting" }));
  useEffect(() => {
    if (found.state !== "waiting") return undefined;
    const timer = setTimeout(() => get(`/api/v1/notifications/${id}`).then((answer) => setFound(answer.data[0]), complain), PAUSE);
    return () => clearTimeout(timer);
  }, [found]);
  return html`<p role="status" class=${found.reason ? "error" : ""}>${found.receiver && html`<b>${found.receiver}</b> `}${said(found)} ${found.receipt || found.reason}</p>`;
}

/** @param {Record<string, any>} notification */
function said({ state, reason }) {
  if (state === "sent") return t("The test message is sent:");
  if (state === "failed") return t("The test message failed:");
  if (state === "folded") return t("The test message is part of a digest.");
  return reason ? t("The test message will be tried again:") : t("The test message is waiting…");
}
