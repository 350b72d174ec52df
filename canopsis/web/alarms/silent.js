/** The warning beside the connection badge: a source has stopped sending, so a calm list proves nothing. */
import { get } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { follow, link } from "../base/route.js";
import { exact, number, t } from "../base/text.js";

const PATH = "/api/v1/silent-sources";
const AGAIN = 10_000;

/** @typedef {{connector: string, connector_name: string, silent_since: number}} Source */

export function SilentSources() {
  const [sources, setSources] = useState(/** @type {Source[]} */ ([]));
  useEffect(() => {
    if (!may(operation("GET", PATH))) return undefined;
    // The badge itself says when the site does not answer.
    const read = () => document.hidden || get(PATH).then(({ data }) => setSources(data), () => {});
    const timer = setInterval(read, AGAIN);
    document.addEventListener("visibilitychange", read);
    read();
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", read);
    };
  }, []);
  const lines = sources.map((each) => t("{source} has been silent since {time}", { source: `${each.connector}/${each.connector_name}`, time: exact(each.silent_since) }));
  const words = sources.length === 1 ? t("silent source") : t("silent sources");
  return html`<span class="silent-sources" aria-live="polite">${sources.length > 0 && html`<a class="warning" href=${link({ screen: "sources" })} onClick=${follow} title=${lines.join("\n")}>
    <i class="mark"></i>${number(sources.length)} <span>${words}</span></a>`}</span>`;
}
