/** The status screen. */
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { span, t } from "../base/text.js";
import { State, STATES } from "../ui/format.js";
import { Metrics } from "../ui/metrics.js";
import { NotLoaded } from "../ui/placeholder.js";
import { Table } from "./table.js";

const AGAIN = 5000;
/** What the engines say of their own speed. */
const RATES = { search: "Engine_ cps_evt_per_sec", limit: 20 };
/** @type {[string, string, string][]} what is shown of the answer, and with which columns */
const PARTS = [
  ["servers", "Servers", "name version hosts reachable error blocked"],
  ["engines", "Engines", "process host state alive partitions"],
  ["queues", "Queues", "name messages consumers exists"],
];

/** @type {import("./table.js").Cells} */
const CELLS = { state: ({ state }) => ({ running: t("running"), stopped: t("stopped") })[String(state)] ?? state };

/** @typedef {{host: string, kind: string, name: string, left: number | null, state: string}} Forecast */
/** @type {Record<string, (name: string) => string>} */
const LIMITS = {
  disk: (name) => t("Disk of {name}", { name }),
  memory: () => t("Memory"),
  queue: () => t("Room in the queues"),
  certificate: (name) => t("Certificate {name}", { name }),
};

/** @param {Forecast} forecast */
const isNear = (forecast) => forecast.state !== "ok";

export function Status() {
  const { page, error } = usePage("/api/v1/status", {}, AGAIN);
  // After a failed request, an earlier "No problems found" may no longer be true.
  const site = error ? null : page?.data[0];
  return html`<main class="things status"><div class="tools"><h1>${t("Status")}</h1>${site && html`<span class="count">Canopsis ${site.version}</span>`}</div>
    ${!site && html`<${NotLoaded} error=${error} />`}
    ${site && html`<section class="list stacked" tabindex="0" aria-label=${t("Status")}>
      ${(site.problems.length > 0 || !site.forecasts.some(isNear)) && html`<${Problems} problems=${site.problems} />`}
      ${site.forecasts.length > 0 && html`<${Forecasts} forecasts=${site.forecasts} />`}
      ${PARTS.filter(([name]) => site[name].length).map(([name, title, columns]) => html`<h2>${t(title)}</h2><${Table} rows=${site[name]} columns=${columns} cells=${CELLS} label=${t(title)} />`)}
      <${Metrics} query=${RATES} of=${true} />
    </section>`}</main>`;
}

/** @param {{forecasts: Forecast[]}} props */
function Forecasts({ forecasts }) {
  /** @type {{name: string, heading: string, cell: (row: any) => any}[]} */
  const columns = [
    { name: "state", heading: t("State"), cell: (row) => html`<${State} state=${STATES.indexOf(row.state)} />` },
    { name: "host", heading: t("Host"), cell: (row) => row.host },
    { name: "limit", heading: t("Limit"), cell: (row) => LIMITS[row.kind]?.(row.name) ?? row.kind },
    { name: "left", heading: t("Runs out"), cell: (row) => when(row.left) },
  ];
  const rows = forecasts.map((each) => ({ ...each, id: `${each.host} ${each.kind} ${each.name}` }));
  return html`<h2>${t("Forecasts")}</h2><${Table} rows=${rows} columns=${columns} label=${t("Forecasts")} />`;
}

/** @param {number | null} left seconds */
function when(left) {
  if (left === null) return t("no end in sight");
  if (left === 0) return t("has run out");
  const unit = left >= 86400 ? 86400 : 3600;
  return t("in {span}", { span: span(Math.max(Math.floor(left / unit), 1) * unit) });
}

/** @param {{problems: {severity: string, where: string, what: string, todo: string}[]}} props */
function Problems({ problems }) {
  if (!problems.length) return html`<p class="fine"><span class="state ok"><i class="mark"></i></span> ${t("No problems found.")}</p>`;
  return html`<ul class="problems">${problems.map((each) => html`<li class=${each.severity}><b>${each.where}</b> ${each.what}<p>${each.todo}</p></li>`)}</ul>`;
}
