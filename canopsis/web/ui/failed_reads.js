/** The banner that reports failed requests for data, and retries them. */
import { html, useEffect } from "../base/html.js";
import { failedReads } from "../base/loading.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { capitalised } from "./format.js";

const RETRY_MS = 10_000;

function retryAll() {
  for (const { retry } of failedReads.value.values()) retry();
}

export function FailedReadsBanner() {
  const [first] = useStore(failedReads).values();
  useEffect(() => {
    if (!first) return undefined;
    const timer = setInterval(() => document.hidden || retryAll(), RETRY_MS);
    return () => clearInterval(timer);
  }, [Boolean(first)]);
  if (!first) return null;
  return html`<div class="failed-reads" role="alert">
    <p><b>${t("Some data could not be loaded. This screen may be incomplete or out of date.")}</b> <span>${capitalised(first.message)}</span></p>
    <button onClick=${retryAll}>${t("Try again")}</button></div>`;
}
