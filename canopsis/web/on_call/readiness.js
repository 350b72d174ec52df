/** The readiness check: the gaps of the next two weeks, and the people on call whom a page would not reach. */
import { get } from "../base/api.js";
import { inWords } from "../base/days.js";
import { html } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";

/** @typedef {{rota: string, rota_name: string, reason: string, start: number, stop: number, name: string, rule: string, team: string, later_gaps: number}} Finding */

const PATH = "/api/v1/on-call-readiness";

/** @type {Record<string, (name: string) => string>} */
const REASONS = {
  gap: () => t("Nobody is on call. Add an override."),
  "no-channel": (name) => t("{name} has no working channel. Fix one, then send a test.", { name }),
  "push-only": (name) => t("{name} has only push, which Do Not Disturb silences. Add an SMS or a call.", { name }),
  "no-reminders": (name) => t("{name} has no address for shift reminders. Add a mail address.", { name }),
};

/** @param {{revision: number}} props it checks again whenever `revision` changes */
export function Readiness({ revision }) {
  const { value: page, error } = useLoaded((signal) => get(PATH, {}, signal), PATH, { revision });
  if (error) return html`<p class="readiness error">${error}</p>`;
  if (!page) return "";
  if (!page.data.length) return html`<p class="readiness">${t("Next 14 days: no gap, and no known problem with anybody's channels.")}</p>`;
  return html`<ul class="problems readiness" aria-label=${t("Readiness")} tabindex="0">${page.data.map(findingInWords)}</ul>`;
}

/** @param {Finding} finding */
function findingInWords({ rota, rota_name: rotaName, reason, start, stop, name, rule, team, later_gaps: count }) {
  if (rule) {
    return html`<li class="critical"><b>${t("The rule {rule} reaches nobody. Cover these hours in a rota, or add a recipient.", { rule })}</b>
      <p>${[team, inWords({ start, stop }), count && t("Later gaps: {count}", { count })].filter(Boolean).join(" · ")}</p></li>`;
  }
  return html`<li class=${reason === "gap" || reason === "no-channel" ? "critical" : ""}><b>${REASONS[reason](name)}</b>
    <p><a href=${link({ screen: "on-call", item: rota })} onClick=${follow}>${rotaName || rota}</a> · ${inWords({ start, stop })}</p></li>`;
}
