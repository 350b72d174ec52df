/** The maintenance screen: windows in a calendar or in a list. */
import { dayNamed, daysOf, format, moved } from "../base/days.js";
import { html } from "../base/html.js";
import { change, route, show } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { repeatInWords } from "../forms/schedule.js";
import { List } from "../lists/list.js";
import { conditionsInWords } from "../rules/conditions.js";
import { nameOf as entityName } from "../ui/format.js";
import { useKeys } from "../ui/keys.js";
import { complain } from "../ui/toast.js";
import { Month, Timeline } from "./calendar.js";
import { Details, periodOf, stageOf } from "./details.js";
import { Exchange } from "./exchange.js";
import { mayPlan, plan } from "./form.js";
import { nameOf, seriesOf, useAgenda } from "./periods.js";
import { someOf } from "./preview.js";

/** @typedef {import("../base/days.js").Day} Day */
/** @typedef {import("./preview.js").Window} Window */

const MODES = [
  { name: "month", label: "Month", key: "m" },
  { name: "week", label: "Week", key: "w" },
  { name: "day", label: "Day", key: "d" },
  { name: "list", label: "List", key: "l" },
];
const WHEN = [
  { name: "current", label: "Not ended" },
  { name: "active", label: "In progress" },
  { name: "upcoming", label: "Upcoming" },
  { name: "ended", label: "Ended" },
];
/** @type {Record<string, (window: Window) => string>} */
const CELLS = {
  reason: (window) => (seriesOf(window.id) === window.id ? nameOf(window) : t("{name} (period that was ended early)", { name: nameOf(window) })),
  status: stageOf,
  period: periodOf,
  repeat: ({ rrule }) => rrule && repeatInWords(rrule),
  type: ({ type }) => t(type),
  covers: ({ hosts = [], entities = [], business_services: services = [], pattern = {} }) => someOf([...(Object.keys(pattern).length ? [conditionsInWords(pattern)] : []), ...hosts, ...entities.map(entityName), ...services]),
};

const modeNow = () => MODES.find((each) => each.name === route.value.mode)?.name ?? "month";
const showMode = (/** @type {string} */ mode) => show({ screen: route.value.screen ?? "", day: route.value.day ?? "", mode, when: mode === "list" ? "current" : "" });
const step = (/** @type {number} */ steps) => change({ day: moved(modeNow(), dayNamed(route.value.day), steps).name });

/** @param {{screen: import("../base/route.js").Screen}} props */
export function Maintenance({ screen }) {
  useStore(route);
  if (modeNow() !== "list") return html`<${Calendar} />`;
  const tools = (/** @type {() => void} */ again) => html`<${Switch} label=${t("Status")} choices=${WHEN} chosen=${route.value.when} choose=${(/** @type {string} */ when) => change({ when })} />
    <${Tools} changed=${again} />`;
  return html`<${List} screen=${screen} tools=${tools} details=${Details} cells=${CELLS} />`;
}

/** @param {{label: string, choices: {name: string, label: string}[], chosen?: string, choose: (name: string) => void}} props */
function Switch({ label, choices, chosen, choose }) {
  return html`<div class="switch" role="group" aria-label=${label}>
    ${choices.map((each) => html`<button aria-pressed=${each.name === chosen} onClick=${() => choose(each.name)}>${t(each.label)}</button>`)}</div>`;
}

/** @param {{changed: () => void}} props */
function Tools({ changed }) {
  return html`<${Switch} label=${t("Display")} choices=${MODES} chosen=${modeNow()} choose=${showMode} />
    <${Exchange} changed=${changed} />
    ${mayPlan() && html`<button class="main" onClick=${() => plan(dayNamed(), changed).catch(complain)}>${t("Plan maintenance")}</button>`}`;
}

/** @param {string} mode @param {Day} day @param {Day[]} days */
function headingOf(mode, day, days) {
  if (mode === "week") return format({ dateStyle: "medium" }).formatRange(days[0]?.date, days.at(-1)?.date);
  return format(mode === "day" ? { dateStyle: "full" } : { month: "long", year: "numeric" }).format(day.date);
}

/** @param {() => void} changed @returns {import("../ui/keys.js").Shortcut[]} */
const shortcuts = (changed) => [
  { key: "n", label: t("Later"), act: () => step(1) },
  { key: "p", label: t("Earlier"), act: () => step(-1) },
  { key: "t", label: t("Today"), act: () => change({ day: "" }) },
  ...MODES.map(({ name, label, key }) => ({ key, label: t(label), act: () => showMode(name) })),
  ...(mayPlan() ? [{ key: "c", label: t("Plan maintenance"), act: () => plan(dayNamed(), changed).catch(complain) }] : []),
  { key: "Escape", label: t("Close"), act: () => change({ item: "" }) },
];

function Calendar() {
  const state = useStore(route);
  const [mode, day] = [modeNow(), dayNamed(state.day)];
  const days = daysOf(mode, day);
  const [agenda, again, error] = useAgenda(days);
  useKeys(() => shortcuts(again));
  const label = headingOf(mode, day, days);
  const shown = { days, agenda, error, label, plan: mayPlan() ? (/** @type {Day} */ chosen) => plan(chosen, again).catch(complain) : null };
  return html`<main class="things calendar ${state.item ? "open" : ""}">
    <div class="tools"><h1>${t("Maintenance")}</h1>
      <div class="switch"><button aria-label=${t("Earlier")} onClick=${() => step(-1)}>‹</button><button onClick=${() => change({ day: "" })}>${t("Today")}</button>
        <button aria-label=${t("Later")} onClick=${() => step(1)}>›</button></div>
      <h2 aria-live="polite">${label}</h2><span class="count">${ownZone()}</span>
      <button class="quiet" onClick=${again}>${t("Refresh")}</button>
      <${Tools} changed=${again} />
    </div>
    <section class="list" tabindex="0" aria-label=${t("Calendar")}>
      ${mode === "month" ? html`<${Month} ...${shown} month=${day.date.getMonth()} />` : html`<${Timeline} key=${label} ...${shown} />`}
    </section>
    ${state.item && html`<${Details} key=${state.item} id=${state.item} done=${again} />`}
  </main>`;
}
