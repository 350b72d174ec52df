/** The SLA figures of all business services in a period. */
import { get } from "../base/api.js";
import { format } from "../base/days.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { ExportButton, exported } from "../lists/csv.js";
import { Table } from "../lists/table.js";
import { lasted } from "../ui/format.js";
import { useKeys } from "../ui/keys.js";
import { ManualLink } from "../ui/manual_link.js";
import { recentPeriods } from "../ui/periods.js";
import { NotLoaded } from "../ui/placeholder.js";
import { availabilityInWords, Budget, markedName, Result, resultInWords } from "./figures.js";
import { percent, SLA } from "./health.js";
import { CATEGORIES, Report } from "./sla_report.js";

/** @typedef {import("./figures.js").Figures} Figures */

const REFRESH_MS = 60_000;

/** This month has an empty name. */
const periods = () => [["", t("This month")], ...recentPeriods().slice(1)];

/** @param {number} seconds */
const timeOrNothing = (seconds) => (seconds ? lasted(seconds) : "");

/** @returns {import("../lists/table.js").Column[]} */
const columns = () => [
  { name: "name", heading: t("Business service"), cell: markedName },
  { name: "availability", heading: t("Availability"), cell: (row) => html`<b>${availabilityInWords(row)}</b>` },
  { name: "target", heading: t("Target"), cell: (row) => row.target !== null && percent(row.target) },
  { name: "met", heading: t("Result"), cell: (row) => html`<${Result} figures=${row} />` },
  { name: "budget", heading: t("Error budget"), cell: (row) => html`<${Budget} figures=${row} />` },
  { name: "down", heading: t("Down"), cell: (row) => timeOrNothing(row.seconds.down) },
  { name: "excused", heading: t("Excused"), cell: (row) => timeOrNothing(row.seconds.excused) },
  { name: "no_data", heading: t("No data"), cell: (row) => timeOrNothing(row.seconds.no_data) },
  { name: "note", heading: t("Note"), cell: noteOf },
];

/** @param {Figures} row */
function noteOf({ start, period_start: periodStart, revision, timezone: timeZone, proposal_count: proposed }) {
  const day = format({ day: "numeric", month: "short", timeZone }).format(start * 1000);
  const proposal = proposed > 0 && t("Correction proposed");
  return [proposal, start > periodStart && t("Measured from {day}", { day }), revision > 1 && t("Revision {revision}", { revision })]
    .filter(Boolean)
    .join(" · ");
}

/** @param {Figures[]} rows */
function spreadsheet(rows) {
  const inSeconds = (/** @type {string} */ label) => `${label} (s)`;
  const header = [t("Business service"), t("Start"), t("Stop"), `${t("Availability")} (%)`, `${t("Target")} (%)`, t("Result")];
  const seconds = [t("Error budget"), t("Budget left"), ...CATEGORIES.map((each) => t(each.label))].map(inSeconds);
  const cells = (/** @type {Figures} */ row) => [
    ...[markedName(row), exported("at", row.start), exported("at", row.stop), row.availability, row.target, resultInWords(row)],
    ...[row.budget, row.budget_left, ...CATEGORIES.map((each) => row.seconds[each.name]), row.revision],
  ];
  return [[...header, ...seconds, t("Revision")], ...rows.map(cells)];
}

export function Sla() {
  const { period = "", item = "" } = useStore(route);
  const [revision, setRevision] = useState(0);
  useKeys(() => [{ key: "Escape", label: t("Close"), act: () => change({ item: "" }) }]);
  return html`<${Screen} key=${`${period} ${revision}`} period=${period} item=${item} changed=${() => setRevision(revision + 1)} />`;
}

/** @param {{period: string, item: string, changed: () => void}} props */
function Screen({ period, item, changed }) {
  const { page, error } = usePage(SLA, { period }, REFRESH_MS);
  /** @type {Figures[]} */
  const rows = (page?.data ?? []).map((/** @type {Figures} */ each) => ({ ...each, id: each.business_service }));
  const choices = periods().some(([name]) => name === period) ? periods() : [[period, period], ...periods()];
  return html`<main class="things sla ${item ? "open" : ""}">
    <div class="tools"><h1>${t("SLA")}</h1>
      <select aria-label=${t("Period")} value=${period} onChange=${(/** @type {any} */ event) => change({ period: event.currentTarget.value })}>
        ${choices.map(([name, label]) => html`<option value=${name}>${label}</option>`)}</select>
      <span class="count"></span>
      <${ExportButton} name=${period ? `sla-${period}` : "sla"} table=${async () => spreadsheet((await get(SLA, { period })).data)} />
    </div>
    <section class="list stacked" tabindex="0" aria-label=${t("SLA")}>
      ${rows.length > 0 && html`<${Table} rows=${rows} columns=${columns()} label=${t("SLA")} chosen=${item} open=${(/** @type {Figures} */ row) => change({ item: row.id })} />`}
      ${!page && html`<${NotLoaded} error=${error} />`}
      ${page && !rows.length && html`<p class="empty">${t("No business service existed in this period.")} <${ManualLink} page="business-services.md#sla">${t("See the manual")}<//></p>`}
    </section>
    ${item && html`<${Report} key=${item} id=${item} period=${period} changed=${changed} />`}
  </main>`;
}
