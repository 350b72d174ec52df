/** What is behind one SLA figure: how the time divides, the outages, and the corrections. */
import { call, post } from "../base/api.js";
import { format, inWords } from "../base/days.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, follow, link } from "../base/route.js";
import { exact, number, t } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";
import { worded } from "../forms/control.js";
import { lasted } from "../ui/format.js";
import { NotLoaded } from "../ui/placeholder.js";
import { availabilityInWords, Budget, markedName, Result } from "./figures.js";
import { BUSINESS_SERVICES, causesInWords, pathOf, percent } from "./health.js";

/** @typedef {import("./figures.js").Figures} Figures */

const REPORT = `${BUSINESS_SERVICES}/{rule_id}/sla`;
const CORRECTIONS = `${BUSINESS_SERVICES}/{rule_id}/corrections`;

export const CATEGORIES = [
  { name: "up", label: "Up" },
  { name: "down", label: "Down" },
  { name: "excused", label: "Excused" },
  { name: "no_data", label: "No data" },
  { name: "outside_hours", label: "Outside service hours" },
];

/** @param {{id: string, period: string, changed: () => void}} props */
export function Report({ id, period, changed }) {
  const [revision, setRevision] = useState("");
  const [isWhatIf, setWhatIf] = useState(false);
  const query = { period, revision, definition: isWhatIf ? "current" : "" };
  return html`<aside class="drawer sla-report" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    <${Loaded} key=${JSON.stringify(query)} id=${id} query=${query} changed=${changed} setRevision=${setRevision} />
    <label class="tick"><input type="checkbox" checked=${isWhatIf} onChange=${() => setWhatIf(!isWhatIf)} />
      ${t("Recompute with today's definition (not the official figure)")}</label>
  </aside>`;
}

/** @param {{id: string, query: Record<string, string>, changed: () => void, setRevision: (revision: string) => void}} props */
function Loaded({ id, query, changed, setRevision }) {
  const { page, error } = usePage(`${pathOf(id)}/sla`, query, 0, REPORT);
  if (!page) return html`<header><h2>${id}</h2></header><${NotLoaded} error=${error} />`;
  const [report] = page.data;
  const range = format({ dateStyle: "medium", timeStyle: "short", timeZone: report.timezone }).formatRange(
    report.start * 1000,
    report.stop * 1000,
  );
  const correct =
    !query.definition && may(operation("POST", CORRECTIONS)) ? (/** @type {Figures} */ span) => askForCorrection(id, span, changed) : null;
  return html`<header><h2>${markedName(report)}<span>${range} (${report.timezone})</span></h2></header>
    ${query.definition && html`<p class="past">${t("What today's definition would have given")}</p>`}
    <p class="figure"><b>${availabilityInWords(report)}</b> <${Result} figures=${report} />
      ${report.target !== null && html` <small>${t("target {target}", { target: percent(report.target) })}</small>`}</p>
    <${Budget} figures=${report} />
    ${report.revisions > 1 && html`<${Revisions} report=${report} choose=${setRevision} />`}
    <dl>${CATEGORIES.map(({ name, label }) => html`<dt>${t(label)}</dt><dd>${lasted(report.seconds[name])}</dd>`)}
      <dt>${t("Coverage")}</dt><dd>${percent(report.coverage)}</dd></dl>
    ${report.proposals?.length > 0 && html`<${Proposals} id=${id} report=${report} correct=${correct} changed=${changed} />`}
    <h3>${t("Outages")} <small>${number(report.outage_count)}</small></h3>
    <ul class="outages">${report.outages.map((/** @type {Figures} */ each) => html`<${Outage} id=${id} outage=${each} zone=${report.timezone} correct=${correct} />`)}</ul>
    ${report.outages_deleted && html`<p>${t("Old outages were deleted after their retention. Complete months keep their figures.")}</p>`}
    ${report.outage_count > report.outages.length && html`<small>${t("Only the longest are listed.")}</small>`}
    <${Corrections} report=${report} />
    ${report.changes.map((/** @type {Figures} */ { at, author }) => html`<p><small>${t("Definition changed on {time}", { time: exact(at) })} ${author && `(${author})`}</small></p>`)}
    ${correct && html`<div class="actions"><button onClick=${() => correct({})}>${t("Make a correction")}</button></div>`}`;
}

/** @param {{report: Figures, choose: (revision: string) => void}} props */
function Revisions({ report, choose }) {
  const options = Array.from(
    { length: report.revisions },
    (_, index) => html`<option value=${index + 1}>${t("Revision {revision}", { revision: index + 1 })}</option>`,
  );
  return html`<select aria-label=${t("Revision")} value=${report.revision} onChange=${(/** @type {any} */ event) => choose(event.currentTarget.value)}>${options}</select>`;
}

/** @param {{id: string, outage: Figures, zone: string, correct: ((span: Figures) => void) | null}} props */
function Outage({ id, outage, zone, correct }) {
  const { start, stop, seconds, causes } = outage;
  const when = inWords({ start, stop }, zone);
  const counted = seconds < stop - start && t("{time} within service hours", { time: lasted(seconds) });
  return html`<li><div><a href=${link({ screen: "business-services", item: id, at: String(start) })} onClick=${follow}>${when}</a>
      <p><small>${[counted, causesInWords(causes)].filter(Boolean).join(" · ")}</small></p></div>
    ${correct && html`<button class="quiet" aria-label=${t("Correct {time}", { time: when })} onClick=${() => correct(outage)}>${t("Correct")}</button>`}</li>`;
}

/** @param {{id: string, report: Figures, correct: ((span: Figures) => void) | null, changed: () => void}} props */
function Proposals({ id, report, correct, changed }) {
  const dismiss = (/** @type {Figures} */ { start }) =>
    confirm(t("Dismiss this proposal?"), () => call("DELETE", `${pathOf(id)}/proposals/${start}`).then(changed), { button: t("Dismiss") });
  const buttons = (/** @type {Figures} */ each) =>
    html`<div class="actions"><button onClick=${() => correct?.(each)}>${t("Accept")}</button>
      <button onClick=${() => dismiss(each)}>${t("Dismiss")}</button></div>`;
  const proposal = (/** @type {Figures} */ each) =>
    html`<li><div>${inWords({ start: each.start, stop: each.stop }, report.timezone)}
      <p>${worded("counts_as", each.recorded_as)} → <b>${worded("counts_as", each.counts_as)}</b></p>
      <small>${each.output}</small>${correct && buttons(each)}</div></li>`;
  return html`<h3>${t("Proposed corrections")}</h3>
    <p>${t("Events arrived late. The figures change only if you accept.")}</p>
    <ul class="outages">${report.proposals.map(proposal)}</ul>`;
}

/** @param {{report: Figures}} props */
function Corrections({ report }) {
  const correction = (/** @type {Figures} */ { start, stop, counts_as: countsAs, reason, author, created }) =>
    html`<li><div>${inWords({ start, stop }, report.timezone)}: <b>${worded("counts_as", countsAs)}</b><p>${reason}</p><small>${author}, ${exact(created)}</small></div></li>`;
  return report.corrections.length > 0 && html`<h3>${t("Corrections")}</h3><ul class="outages">${report.corrections.map(correction)}</ul>`;
}

/** @param {string} id @param {Figures} span @param {() => void} changed */
function askForCorrection(id, { start, stop, counts_as: proposed }, changed) {
  const summary = () => t("A correction cannot be deleted. In a period that has ended, it makes a new revision, and the old one stays.");
  const schema = { ...operation("POST", CORRECTIONS)?.body, "x-summary": summary };
  const span = start ? { start: new Date(start * 1000).toISOString(), stop: new Date(stop * 1000).toISOString() } : {};
  const value = proposed ? { ...span, counts_as: proposed, reason: t("Events arrived late.") } : span;
  ask(t("Make a correction"), schema, (given) => post(`${pathOf(id)}/corrections`, given).then(changed), { value, button: t("Save") });
}
