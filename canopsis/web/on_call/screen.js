/** The on-call screen: who is on call in every rota, and the coming weeks of one. */
import { PageButton } from "../alarms/manual_pages.js";
import { get } from "../base/api.js";
import { format } from "../base/days.js";
import { html, useState } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { change, follow, link, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { Empty, NotLoaded } from "../ui/placeholder.js";
import { ShiftBars } from "./bars.js";
import { ROTAS, makeRota, mayForAnyRota } from "./forms.js";
import { InactiveContacts } from "./inactive.js";
import { Absences, AwayButton } from "./own_shifts.js";
import { Readiness } from "./readiness.js";
import { Rota } from "./rota.js";

/** @typedef {{id: string, name: string} | null} Person */
/** @typedef {{rota: string, name: string, description: string, first: Person, second: Person, next: Person, shadows: Person[], until: number | null, gap: import("./rota.js").Shift | null}} Duty */

const PAGE = 100;
/** Only this many rotas get shift bars, because each needs its own request. */
const MOST_BARS = 20;
/** Milliseconds after which a screen that stays open shows a handover. */
const FRESH = 60_000;

/** @param {string} path @param {AbortSignal} signal */
async function readAll(path, signal) {
  const { data, total } = await get(path, { limit: PAGE }, signal);
  for (let start = PAGE; start < total; start += PAGE) data.push(...(await get(path, { limit: PAGE, start }, signal)).data);
  return data;
}

/** @param {{screen: import("../base/route.js").Screen}} props */
export function OnCall({ screen }) {
  const { item } = useStore(route);
  const [changes, setChanges] = useState(0);
  const again = () => setChanges((count) => count + 1);
  const load = async (/** @type {AbortSignal} */ signal) => ({ duties: /** @type {Duty[]} */ (await readAll(screen.path, signal)), readAt: performance.now() });
  const { value, error } = useLoaded(load, screen.path, { intervalMs: FRESH, revision: changes });
  // The parts are read again only after the list, because the rota that was shown may be gone.
  const { duties, readAt } = value ?? {};
  const made = (/** @type {string} */ id) => {
    change({ item: id });
    again();
  };
  const chosen = (duties?.find((each) => each.rota === item) ?? duties?.[0])?.rota;
  return html`<main class="things on-call">
    <div class="tools"><h1>${t("Rotas")}</h1><span class="count">${ownZone()}</span>
      <button class="quiet" onClick=${again}>${t("Refresh")}</button>
      <${PageButton} />
      ${chosen && html`<${AwayButton} done=${again} />`}
      ${mayForAnyRota("POST", ROTAS) && html`<button class=${chosen ? "" : "main"} onClick=${() => makeRota(made)}>${t("New rota")}</button>`}
    </div>
    <section class="list" tabindex="0" aria-label=${t("On call")}>
      <${InactiveContacts} key=${changes} />
      ${chosen && html`<${Readiness} revision=${readAt} />`}
      ${!duties && html`<${NotLoaded} error=${error} />`}
      ${duties && !chosen && html`<${Empty} help=${screen.help}>${t("There is no rota yet.")} ${t("Say who takes turns on call.")}<//>`}
      ${chosen && html`<table class="duties" aria-label=${t("On call now")}>
        <thead><tr>${[t("Rota"), t("On call now"), t("Second on call"), t("Next handover"), t("Next gap"), t("Next two weeks")].map((each) => html`<th>${each}</th>`)}</tr></thead>
        <tbody>${duties?.map((each, place) => html`<${Row} key=${each.rota} duty=${each} revision=${place < MOST_BARS || each.rota === chosen ? readAt : null} isChosen=${each.rota === chosen} />`)}</tbody></table>
        <${Rota} key=${chosen} id=${chosen} turn=${readAt} changed=${again} />
        <${Absences} revision=${readAt} done=${again} />`}
    </section>
  </main>`;
}

/** @param {{duty: Duty, isChosen: boolean, revision: number | null}} props a row without a `revision` has no bars */
function Row({ duty: { rota, name, description, first, second, next, shadows, until, gap }, isChosen, revision }) {
  const when = format({ weekday: "short", day: "numeric", month: "short", hour: "2-digit", minute: "2-digit" });
  return html`<tr class=${isChosen ? "chosen" : ""}>
    <td><a href=${link({ ...route.value, item: rota })} aria-current=${isChosen} onClick=${follow}>${name || rota}</a> <small>${description}</small></td>
    <td><b class=${first ? "" : "error"}>${first?.name ?? t("Nobody")}</b>${shadows.map((shadow) => html` <small>${t("shadow: {name}", { name: shadow?.name })}</small>`)}</td>
    <td data-label=${t("Second on call")}>${second?.name}</td>
    <td data-label=${t("Next handover")}>${until && `${when.format(until * 1000)} → ${next?.name ?? t("Nobody")}`}</td>
    <td data-label=${t("Next gap")} class=${gap?.reason === "gap" ? "error" : ""}>${!gap ? t("None in 90 days") : first ? when.format(gap.start * 1000) : t("Now")}</td>
    <td>${revision !== null && html`<${ShiftBars} rota=${rota} revision=${revision} />`}</td>
  </tr>`;
}
