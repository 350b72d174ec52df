/** The figures of a report. Each stands beside that of the period before, and links to its alarms. */
import { format } from "../base/days.js";
import { html } from "../base/html.js";
import { follow, link } from "../base/route.js";
import { locale, number, t } from "../base/text.js";
import { availabilityInWords, markedName, resultInWords } from "../business_services/figures.js";
import { percent } from "../business_services/health.js";
import { lasted } from "../ui/format.js";
import { daysInWords } from "../ui/periods.js";
import { DailyChart, Funnel } from "./charts.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {Record<string, string>} Filter */

const UNKNOWN = "–";

const count = (/** @type {number | null} */ value) => (value === null ? UNKNOWN : number(value));
const duration = (/** @type {number | null} */ seconds) => (seconds === null ? UNKNOWN : lasted(seconds));
const share = (/** @type {number} */ part, /** @type {number} */ total) =>
  total ? (part / total).toLocaleString(locale(), { style: "percent" }) : UNKNOWN;
const anchor = (/** @type {Filter} */ state, /** @type {any} */ text) => html`<a href=${link(state)} onClick=${follow}>${text}</a>`;

/** @param {Item} both an object with `current` and `previous` @param {(figures: Item) => any} show */
const compared = ({ current, previous }, show) => html`${show(current)} ${previous && html`<small>(${show(previous)})</small>`}`;

/** @param {{report: Item, people: Item[]}} props */
export function Report({ report, people }) {
  const { current, team, site, business_service: service } = report;
  const subject = { team, [`infos.${report.site_info}`]: site, business_service: service };
  /** @type {(filter?: Filter) => Filter} */
  const alarms = (filter) => ({ screen: "alarms", show: "all", ...subject, from: `${current.start}`, to: `${current.stop}`, ...filter });
  return html`<h2>${daysInWords(current)}</h2>
    <p class="notes">${notesOf(report).join(" ")}</p>
    <${Tiles} report=${report} alarms=${alarms} />
    <div class="sections">
      <section class="card wide"><h3>${t("Problems per day")}</h3><${DailyChart} report=${report} alarms=${alarms} /></section>
      <${ResponseTimes} report=${report} />
      <section class="card"><h3>${t("From events to pages")}</h3><${Funnel} report=${report} /></section>
      <${SlaResults} report=${report} />
      <${Outages} report=${report} />
      <${NoisiestAlerts} report=${report} />
      <${NoisiestChecks} report=${report} alarms=${alarms} />
      <${Repairs} report=${report} />
      <${People} people=${people} />
      <${Acknowledgements} people=${people} />
    </div>
    <p class="notes">${t("A problem is an alarm or a group of alarms, unless it stayed muted. A page is a delivered message that asks for attention. Figures in brackets are those of the period before.")}</p>`;
}

/** @param {Item} report */
function notesOf(report) {
  const { current, previous, timezone: timeZone, counted_until: until } = report;
  const day = (/** @type {number} */ at) => format({ dateStyle: "medium", timeZone }).format(at * 1000);
  const beginsLate = (/** @type {number | null} */ since) => since !== null && since > (previous ?? current).start;
  const beginsApart = (/** @type {number} */ since) => beginsLate(since) && day(since) !== day(report.history_since);
  const time = format({ dateStyle: "medium", timeStyle: "short", timeZone }).format(until * 1000);
  return [
    previous ? t("Compared with {period}.", { period: daysInWords(previous) }) : t("No earlier period to compare with."),
    t("Days follow the time zone {zone}.", { zone: timeZone }),
    until === null && t("The history is still being summed, so these figures are incomplete."),
    until !== null && until < current.stop && t("This period has not ended. Counted until {time}.", { time }),
    beginsLate(report.history_since) && t("The history begins on {date}.", { date: day(report.history_since) }),
    beginsApart(report.events_since) && t("Events are counted since {date}.", { date: day(report.events_since) }),
    report.events_incomplete && t("Disk space was short, so some unchanged results are missing from the count of events."),
    beginsApart(report.pages_since) && t("Pages and hours on call are counted since {date}.", { date: day(report.pages_since) }),
  ].filter(Boolean);
}

/** @param {{report: Item, alarms: (filter?: Filter) => Filter}} props */
function Tiles({ report: { current, previous, trends = {} }, alarms }) {
  const incidents = alarms({ fold: "true" });
  const sent = { screen: "notifications", state: "sent", from: `${current.start}`, to: `${current.stop}` };
  /** @type {[string, (figures: Item) => string, Filter, string?][]} */
  const tiles = [
    [t("Problems"), (each) => count(each.incidents), incidents, trends.incidents],
    [
      t("Median time to acknowledge"),
      (each) => duration(each.time_to_acknowledge.median),
      alarms({ acked: "true" }),
      trends.median_to_acknowledge,
    ],
    [t("Median time to recover"), (each) => duration(each.time_to_recover.median), alarms({ status: "0" }), trends.median_to_recover],
    [
      t("Never acknowledged"),
      (each) => t("{part} of {total}", { part: number(each.never_acknowledged), total: number(each.incidents) }),
      { ...incidents, acked: "false" },
      trends.never_acknowledged,
    ],
    [t("Alarms healed untouched"), (each) => share(each.healed_untouched, each.alarms), alarms({ status: "0", acked: "false" })],
    [t("Pages"), (each) => count(each.pages), sent, trends.pages],
  ];
  return html`<div class="tiles">${tiles.map(
    ([label, show, to, trend]) => html`<a class="tile" href=${link(to)} onClick=${follow}><span>${label}</span><b>${show(current)}</b>
      <small>${previous && t("before: {value}", { value: show(previous) })} ${trend && html`<${TrendMark} isBetter=${trend === "better"} />`}</small></a>`,
  )}</div>`;
}

/** @param {{isBetter: boolean}} props */
const TrendMark = ({ isBetter }) =>
  html`<em class=${isBetter ? "better" : "worse"}><span aria-hidden="true">${isBetter ? "▼" : "▲"}</span> ${isBetter ? t("better") : t("worse")}</em>`;

/** @param {{title: string, header: string[], rows: any[][], isWide?: boolean, note?: any}} props */
const Figures = ({ title, header, rows, isWide = false, note }) =>
  rows.length > 0 &&
  html`<section class="card ${isWide ? "wide" : ""}" aria-label=${title}><h3>${title}</h3>
    <div class="scrolls" tabindex="0"><table><thead><tr>${header.map((each) => (each ? html`<th scope="col">${each}</th>` : html`<td></td>`))}</tr></thead>
      <tbody>${rows.map(([name, ...cells]) => html`<tr><th scope="row">${name}</th>${cells.map((each) => html`<td>${each}</td>`)}</tr>`)}</tbody></table></div>
    ${note && html`<p class="notes">${note}</p>`}</section>`;

/** @param {Item} both an object with `current` and `previous` @param {string} name the field that has the times */
const timeCells = (both, name) => [
  compared(both, (each) => count(each[name].count)),
  ...["median", "p90", "mean"].map((figure) => compared(both, (each) => duration(each[name][figure]))),
];

/** @param {{people: Item[]}} props */
function Acknowledgements({ people }) {
  const rows = people
    .filter((person) => person.current.time_to_acknowledge.count > 0)
    .sort((first, second) => first.name.localeCompare(second.name, locale()))
    .map((person) => [person.name, ...timeCells(person, "time_to_acknowledge")]);
  const header = [t("Person"), t("Problems"), t("Median"), t("90th percentile"), t("Mean")];
  return html`<${Figures} title=${t("Time to acknowledge by person")} header=${header} rows=${rows} isWide />`;
}

/** @param {{report: Item}} props */
function ResponseTimes({ report }) {
  const row = (/** @type {string} */ label, /** @type {string} */ name) => [label, ...timeCells(report, name)];
  const rows = [row(t("To acknowledge"), "time_to_acknowledge"), row(t("To recover"), "time_to_recover")];
  const header = ["", t("Problems"), t("Median"), t("90th percentile"), t("Mean")];
  const { ongoing } = report.current;
  const note = ongoing > 0 && t("{count} problem has not ended.|{count} problems have not ended.", { count: ongoing });
  return html`<${Figures} title=${t("Response times")} header=${header} rows=${rows} note=${note} />`;
}

/** @param {{report: Item}} props */
function Repairs({ report }) {
  if (!report.current.automatic_runs && !report.previous?.automatic_runs) return "";
  const labels = { automatic_runs: t("Automatic runs"), repairs: t("Repairs"), pages_saved: t("Pages saved") };
  const rows = Object.entries(labels).map(([name, label]) => [label, compared(report, (each) => count(each[name]))]);
  return html`<${Figures} title=${t("Automatic repairs")} header=${["", t("Alarms")]} rows=${rows} isWide />`;
}

/** @param {{report: Item}} props */
function SlaResults({ report }) {
  const rows = report.sla.map((/** @type {Item} */ both) => [
    anchor({ screen: "sla", period: report.current.period, item: both.current.business_service }, markedName(both.current)),
    compared(both, availabilityInWords),
    both.current.target !== null && percent(both.current.target),
    compared(both, (each) => duration(each.seconds.down)),
    ...[both.current, both.previous].map(
      (each) => html`<span class=${each?.met === false ? "error" : ""}>${(each && resultInWords(each)) || UNKNOWN}</span>`,
    ),
  ]);
  const header = [t("Business service"), t("Availability"), t("Target"), t("Down"), t("Result"), t("Period before")];
  return html`<${Figures} title=${t("SLA")} header=${header} rows=${rows} isWide=${true} />`;
}

/** @param {{report: Item}} props */
function Outages({ report }) {
  const began = format({ day: "numeric", month: "short", hour: "2-digit", minute: "2-digit", timeZone: report.timezone });
  const rows = report.longest_outages.map((/** @type {Item} */ each) => [
    anchor({ screen: "alarms", show: "all", item: each.alarm_id }, each.name),
    began.format(each.start * 1000),
    each.stop === null ? t("{time}, ongoing", { time: lasted(report.created - each.start) }) : lasted(each.stop - each.start),
    each.followers > 0 && number(each.followers),
    report.person_names?.[each.acknowledged_by] ?? each.acknowledged_by,
    each.ticket,
  ]);
  const header = [t("Cause"), t("Began"), t("Lasted"), t("Grouped alarms"), t("Acknowledged by"), t("Ticket")];
  return html`<${Figures} title=${t("Longest outages")} header=${header} rows=${rows} isWide=${true} />`;
}

/** @param {Item} report @param {Item} noisy a check or an alert name */
const noiseCells = (report, noisy) => [
  html`${number(noisy.alarms)} ${noisy.previous_alarms !== null && html`<small>(${number(noisy.previous_alarms)})</small>`}`,
  share(noisy.healed_untouched, noisy.alarms),
  report.current.pages === null ? UNKNOWN : number(noisy.pages),
];

/** @param {{report: Item}} props */
function NoisiestAlerts({ report }) {
  const rows = report.noisiest_alerts.map((/** @type {Item} */ alert) => [alert.name, ...noiseCells(report, alert)]);
  const header = [t("Alert"), t("Alarms"), t("Healed untouched"), t("Pages")];
  return html`<${Figures} title=${t("Noisiest alerts")} header=${header} rows=${rows} isWide />`;
}

/** @param {{report: Item, alarms: (filter?: Filter) => Filter}} props */
function NoisiestChecks({ report, alarms }) {
  const rows = report.noisiest_checks.map((/** @type {Item} */ each) => [
    anchor(alarms({ entity_id: each.entity_id }), each.name),
    ...noiseCells(report, each),
  ]);
  const header = [t("Check"), t("Alarms"), t("Healed untouched"), t("Pages")];
  const note = anchor({ screen: "suggestions" }, t("See what would make them quieter"));
  return html`<${Figures} title=${t("Noisiest checks")} header=${header} rows=${rows} isWide=${true} note=${note} />`;
}

/** @param {{people: Item[]}} props */
function People({ people }) {
  const rows = people.map((person) => [
    person.name,
    ...["pages", "business_hours", "off_hours", "night", "nights_disturbed"].map((name) => compared(person, (each) => number(each[name]))),
    compared(person, (each) => number(Math.round(each.on_call / 3600))),
  ]);
  const header = [t("Person"), t("Pages"), t("Business hours"), t("Off hours"), t("Night"), t("Nights disturbed"), t("Hours on call")];
  const note = t(
    "Business hours, off hours and night count interruptions: pages other than mail, where those within a minute are one. Night is from 22:00 to 08:00.",
  );
  return html`<${Figures} title=${t("People")} header=${header} rows=${rows} isWide=${true} note=${note} />`;
}
