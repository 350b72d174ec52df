/** The lists of runbooks and of runs. */
import { call } from "../base/api.js";
import { personName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { confirm } from "../forms/ask.js";
import { askForNew, List } from "../lists/list.js";
import { nameOf } from "../ui/format.js";
import { ManualLink } from "../ui/manual_link.js";
import { complain } from "../ui/toast.js";
import { actOn, IDLE_INTERVAL_MS, isBusy, LIVE_INTERVAL_MS, RUNS, RunState, RunSteps } from "./run.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {import("../base/route.js").Screen} Screen */

const RUNBOOKS = "/api/v1/runbooks";
const AUTOMATION = "/api/v1/automation";

/** @type {Record<string, {label: string, tone?: string}>} */
const MODES = {
  dry_run: { label: "Dry run" },
  armed: { label: "Armed", tone: "ok" },
  suspended: { label: "Suspended", tone: "critical" },
};

/** @param {{screen: Screen}} props */
export function Runbooks({ screen }) {
  const { page, reload } = usePage(AUTOMATION, {}, IDLE_INTERVAL_MS);
  const automation = page?.data[0];
  /** @type {import("../lists/table.js").Cells} */
  const cells = {
    name: (runbook) => runbook.name || runbook.id,
    steps: (runbook) => String(runbook.steps.length),
    mode: (runbook) =>
      runbook.automatic
        ? html`<${Mode} id=${runbook.id} mode=${automation?.runbooks[runbook.id]?.mode} done=${reload} />`
        : t("Manual start"),
  };
  const tools = (/** @type {() => void} */ again) => {
    const create = () => askForNew(RUNBOOKS, t("New runbook"), again).catch(complain);
    return html`${may(operation("POST", RUNBOOKS)) && html`<button class="main" onClick=${create}>${t("New")}</button>`}
      ${automation && html`<${Switch} automation=${automation} done=${reload} />`}`;
  };
  return html`<${List} screen=${screen} cells=${cells} tools=${tools} about=${About} omit=${["steps", "html", "counts"]} />`;
}

/** @param {{item: Item}} props */
function About({ item }) {
  const steps = item.steps.map(
    (/** @type {Item} */ step, /** @type {number} */ index) =>
      html`<li><div dangerouslySetInnerHTML=${{ __html: item.html[index] ?? "" }} /><code>${step.job || step.link}</code></li>`,
  );
  return html`<ol class="runbook-outline">${steps}</ol>
    <p><a href=${link({ screen: "runs", runbook: item.id })} onClick=${follow}>${t("Its runs")}</a></p>`;
}

/** @param {{id: string, mode?: string, done: () => void}} props */
function Mode({ id, mode, done }) {
  if (!mode) return "";
  const isArmed = mode === "armed";
  const toggle = () => call("PUT", `${RUNBOOKS}/${id}/arming`, { body: { armed: !isArmed } }).then(done);
  const press = (/** @type {Event} */ event) => {
    event.stopPropagation();
    if (isArmed) toggle().catch(complain);
    else confirm(t("Arm {id}?", { id }), toggle, { text: t("Its jobs will start by themselves for new alarms."), button: t("Arm") });
  };
  return html`<b class="run-state" data-tone=${MODES[mode].tone}>${t(MODES[mode].label)}</b>
    ${may(operation("PUT", `${RUNBOOKS}/{rule_id}/arming`)) && html`<button class="arming" onClick=${press}>${t(isArmed ? "Disarm" : "Arm")}</button>`}`;
}

/** @param {{automation: Item, done: () => void}} props */
function Switch({ automation: { stopped, by, runner_alive: isRunnerAlive }, done }) {
  const toggle = () => call("PUT", AUTOMATION, { body: { stopped: !stopped } }).then(done, complain);
  return html`<div class="automation">
    ${may(operation("PUT", AUTOMATION)) && html`<button onClick=${toggle}>${t(stopped ? "Resume automatic runs" : "Stop automatic runs")}</button>`}
    ${stopped && html`<b class="error" role="status">${t("{name} has stopped all automatic runs.", { name: personName(by) })}</b>`}
    ${!isRunnerAlive && html`<span>${t("No runner is alive, so no job can start.")} <${ManualLink} page="runbooks.md#run-your-first-playbook">${t("See the manual")}<//></span>`}
  </div>`;
}

/** @type {import("../lists/table.js").Cells} */
const RUN_CELLS = {
  runbook: (run) => run.name,
  state: (run) => html`<${RunState} state=${run.state} />`,
  alarm: (run) => nameOf(run.entity_id),
  author: (run) => (run.number ? personName(run.author) : t(run.is_dry_run ? "Dry run" : "Automatic run")),
  reason: (run) => t(run.steps[run.current].reason),
};

/** @param {{screen: Screen}} props */
export const Runs = ({ screen }) => html`<${List} screen=${screen} cells=${RUN_CELLS} details=${RunDetails} />`;

/** @param {{id: string, row?: Item, done: () => void}} props */
function RunDetails({ id, row, done }) {
  const [intervalMs, setIntervalMs] = useState(IDLE_INTERVAL_MS);
  const { page, error, reload } = usePage(`${RUNS}/${encodeURIComponent(id)}`, {}, intervalMs, `${RUNS}/{run_id}`);
  const run = page?.data[0];
  useEffect(() => {
    setIntervalMs(isBusy(run) ? LIVE_INTERVAL_MS : IDLE_INTERVAL_MS);
    if (run && row && run.state !== row.state) done();
  }, [run?.state]);
  return html`<aside class="drawer" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    ${error && html`<p class="error">${error}</p>`}
    ${
      run &&
      html`<header><h2>${run.name}</h2>
        <p><${RunState} state=${run.state} /> <a href=${link({ screen: "alarms", item: run.alarm_id })} onClick=${follow}>${nameOf(run.entity_id)}</a></p></header>
        <${RunSteps} run=${run} steps=${run.steps} markup=${run.html} host=${run.host} act=${actOn(run, reload)} />`
    }
  </aside>`;
}
