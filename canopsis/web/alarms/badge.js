/** The connection badge: live, delayed or disconnected. */
import { html, useEffect, useState } from "../base/html.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { link } from "./live.js";
import { SilentSources } from "./silent.js";

/** What is said to those who do not see it: without the seconds, which would be said each second. */
const WORDS = { begins: "connecting", live: "live", asks: "every 5 seconds", delayed: "delayed", cut: "disconnected" };

export function Badge() {
  const { state, since, why } = useStore(link);
  const [, tick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => tick((count) => count + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.round((Date.now() - since) / 1000);
  const text = {
    begins: t("connecting"),
    live: t("live"),
    asks: t("every 5 seconds"),
    delayed: t("delayed for {seconds} s", { seconds }),
    cut: t("disconnected for {seconds} s", { seconds }),
  }[state];
  return html`<span class="badge ${state}" title=${why}><i></i><span>${text}</span><span class="hidden" role="status">${t(WORDS[state])}</span></span><${SilentSources} />`;
}
