/** The alarm details panel: state, actions, history and metrics. */
import { get, getOne } from "../base/api.js";
import { personName } from "../base/directory.js";
import { html, useEffect, useState } from "../base/html.js";
import { mayRead, useLoaded } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { brief, exact, t, title } from "../base/text.js";
import { Affected } from "../business_services/affected.js";
import { worded } from "../forms/control.js";
import { IncidentOfAlarm } from "../incidents/links.js";
import { RecentChanges } from "../recent_changes/section.js";
import { AlarmRunbooks } from "../runbooks/section.js";
import { shown, State, STATES, statusOf } from "../ui/format.js";
import { Menu } from "../ui/menu.js";
import { Metrics } from "../ui/metrics.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { PagedInWords } from "../why/findings.js";
import { ProblemState } from "../why/problem_state.js";
import { useExplanation, Why } from "../why/section.js";
import { act, actions, finishedActions, isMissing, PASSING_ON } from "./actions.js";
import { Alerts, EndedAlerts } from "./alerts.js";
import { HiddenCause } from "./causes/hidden_cause.js";
import { InDetails } from "./causes/parts.js";
import { asItFailed, marks } from "./columns.js";
import { infosOf, reader, titleOf } from "./fields.js";
import { translateMessage } from "./history_texts.js";
import { Explained, ToWindow } from "./marks.js";
import { isApplicable } from "./model/applicability.js";
import { hostLabel, outputText, serviceLabel } from "./naming.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {{type: string, t: number, author: string, message: string, value: number, e: string}} Step */

const FACTS = ["connector", "connector_name", "display_name", "created", "updated", "last_event", "events_count", "resolved", "team", "owner", "parents", "tags"];
/** Steps of maintenance; their message is "WINDOW: reason". */
const PLANNED = ["pbhenter", "pbhleave"];
/** Statuses that a rule gives: stealthy, flapping, no events. */
const MARKED = [2, 3, 5];
/** Steps that end an operator's mark. A worse state adds them, with the reason as their message. */
const ENDINGS = ["ackremove", "unsnooze", "uncancel"];
const PLOTS = 4;
const REFRESH_MS = 3000;
/** Actions that have a button, the main one first. The others are in a menu. */
const BUTTONS = ["ack", "snooze", "assign"];
/** Actions that stand beside the cause of a follower. */
const OF_FOLLOWERS = ["lead", "ungroup"];

/** @param {{id: string, row: Row | undefined, gone: boolean, followers?: Row[], onLoad: (alarm: Row) => void}} props `row` is the alarm in the list, if it is there: when it changes or is `gone`, so does this */
export function Detail({ id, row, gone, followers = [], onLoad }) {
  const [alarm, setAlarm] = useState(/** @type {Row | null} */ (null));
  const [missing, setMissing] = useState(false);
  useEffect(() => {
    const ending = new AbortController();
    const failed = (/** @type {unknown} */ error) => {
      if (!ending.signal.aborted) setMissing(isMissing(error));
    };
    const load = () => getOne(`/api/v1/alarms/${encodeURIComponent(id)}`, ending.signal).then((found) => (setAlarm(found), onLoad(found), setMissing(false)), failed);
    load();
    // The list's stream reports only the alarms that its search finds.
    const timer = row && !gone ? 0 : setInterval(() => document.hidden || load(), REFRESH_MS);
    const stopWatching = finishedActions.watch(() => timer && load());
    return () => (clearInterval(timer), stopWatching(), ending.abort());
  }, [id, row?.rev, gone]);
  const known = alarm?._id === id ? alarm : row;
  return html`
    ${missing && (followers.length ? html`<${HiddenCause} followers=${followers} />` : html`<p class="empty">${t("Alarm not found.")}</p>`)}
    ${known && !missing && html`<${Known} key=${id} alarm=${known} />`}`;
}

/** @param {{alarm: Row}} props */
function Known({ alarm }) {
  const { component, resource, entity_id } = alarm;
  const infos = infosOf([alarm]);
  const failed = asItFailed(alarm);
  const explanation = useExplanation(alarm);
  return html`
    <header><${State} state=${failed.state} /><h2>${hostLabel(alarm)}${resource ? html`<span>${serviceLabel(alarm)}</span>` : ""}</h2>
      <p>${alarm.open && statusOf(alarm.status)} ${marks(alarm)}</p></header>
    <pre class="output">${alarm.open ? outputText(alarm) : failed.output}${alarm.open && alarm.long_output ? `\n${alarm.long_output}` : ""}</pre>
    ${alarm.open && html`<${Buttons} alarm=${alarm} />`}
    <${IncidentOfAlarm} alarm=${alarm} />
    <${InDetails} alarm=${alarm}>${actions().filter((each) => OF_FOLLOWERS.includes(each.name)).map((each) =>
      html`<button onClick=${(/** @type {MouseEvent} */ event) => act(each, [alarm], { asks: event.shiftKey })}>${each.label}</button>`)}<//>
    <${ProblemState} found=${explanation?.problem_state} />
    <${Explained} alarm=${alarm} />
    ${alarm.open && alarm.ack && alarm.ack_until_ok && html`<p class="explained">${t("Acknowledged until it is OK, even if the state gets worse.")}</p>`}
    ${alarm.open && alarm.ack && alarm.ack_expires && html`<p class="explained">${t("The acknowledgement expires: {time}.", { time: brief(alarm.ack_expires) })}</p>`}
    <${Alerts} alarm=${alarm} explanation=${explanation} />
    <${EndedAlerts} alerts=${explanation?.ended_alerts ?? []} />
    <${AlarmRunbooks} alarm=${alarm} />
    <${RecentChanges} alarm=${alarm} />
    <${Affected} subject=${alarm} />
    <${Metrics} query=${{ entity_id, limit: PLOTS }} />
    <${Why} alarm=${alarm} found=${explanation} />
    <${Steps} alarm=${alarm} />
    <h3>${t("Properties")}</h3>
    <dl>${FACTS.filter((name) => shown(name, alarm[name]) !== "").map((name) => html`<dt>${title(name)}</dt><dd>${shown(name, alarm[name])}</dd>`)}</dl>
    ${infos.length > 0 && html`<h3>${t("Infos")}</h3>
      <dl>${infos.map((name) => html`<dt>${titleOf(name)}</dt><dd>${reader(name)(alarm).join(", ")}</dd>`)}</dl>`}
    <p class="ways"><a href=${link({ screen: "events", entity_id })} onClick=${follow}>${t("Its events")}</a>
      <a href=${link({ entity_id, show: "all" })} onClick=${follow}>${t("All its alarms")}</a>
      ${mayRead("/api/v1/hosts") && html`<a href=${link({ screen: "hosts", item: `component:${component.replace(/[%/]/g, encodeURIComponent)}` })} onClick=${follow}>${t("Its host")}</a>`}</p>`;
}

/**
 * What can be done. No button moves when the alarm changes: who presses one hits that one.
 * @param {{alarm: Row}} props
 */
function Buttons({ alarm }) {
  const makesSense = (/** @type {string} */ name) => isApplicable(name, /** @type {any} */ (alarm));
  const all = actions().filter((each) => !OF_FOLLOWERS.includes(each.name));
  const others = all.filter((each) => !BUTTONS.includes(each.name) && makesSense(each.name));
  const button = (/** @type {import("./actions.js").Action} */ each) => html`<button key=${each.name} class=${each.name === BUTTONS[0] ? "main" : ""} disabled=${!makesSense(each.name)}
    onClick=${(/** @type {MouseEvent} */ event) => act(each, [alarm], { asks: event.shiftKey })}>${each.label}</button>`;
  const ack = all.find((each) => each.name === "ack");
  const ackForAWhile = ack && html`<button key="ack-for" onClick=${() => act(ack, [alarm], { asks: true })}>${t("Acknowledge for a while")}</button>`;
  return html`<div class="actions main-actions" role="group" aria-label=${t("Actions")}>
    ${all.filter((each) => BUTTONS.includes(each.name)).map(button)}${others.length > 0 && html`<${Menu} label=${t("More")}>${others.map(button)}${ackForAWhile}<//>`}
  </div>`;
}

/**
 * What happened, the newest first; what one event did is told once.
 * @param {{alarm: Row}} props
 */
function Steps({ alarm }) {
  const path = `/api/v1/alarms/${encodeURIComponent(alarm._id)}/steps`;
  const { value: newest, error } = useLoaded((signal) => get(path, {}, signal), path, { revision: alarm.rev });
  const [longer, setLonger] = useState(/** @type {{newest: unknown, page: import("../base/api.js").Answer} | null} */ (null));
  const page = longer?.newest === newest ? longer.page : newest;
  if (!page) return html`<h3>${t("History")}</h3><${NotLoaded} error=${error} />`;
  const showOlder = async () => {
    const older = await get(path, { older: page.older });
    setLonger({ newest, page: { ...older, data: [...page.data, ...older.data] } });
  };
  return html`<h3>${t("History")} <small>${page.total}</small></h3>
    <ol class="steps">${grouped(page.data).map((each) => html`<${Happened} key=${each.map((step) => step.type + step.t + step.e).join()} steps=${each} />`)}</ol>
    ${page.older && html`<button class="more" onClick=${() => showOlder().catch(complain)}>${t("Show older")}</button>`}`;
}

/** @param {Step} step */
const isMark = ({ type, value }) => type.startsWith("status") && MARKED.includes(value);

/**
 * Tells whether a step has a line of its own, whatever else its event did.
 * @param {Step} step
 */
const standsAlone = (step) => isMark(step) || ENDINGS.includes(step.type) || [...PLANNED, "activate", "resume", "newalert", "alertend", "alertack", "alertsnooze", "resolve"].includes(step.type);

/** @param {Step[]} steps */
function grouped(steps) {
  /** @type {Step[][]} */
  const groups = [];
  /** @type {Step[]} */
  let last = [];
  for (const step of steps) {
    if (standsAlone(step)) groups.push([step]);
    else if (step.e && last[0]?.e === step.e) last.push(step);
    else groups.push((last = [step]));
  }
  return groups;
}

/** @param {{steps: Step[]}} props */
function Happened({ steps }) {
  const moved = steps.find((each) => each.type.startsWith("state")) ?? steps[0];
  if (!moved) return "";
  const isState = moved.type === "stateinc" || moved.type === "statedec";
  return html`<li class=${isState ? STATES[moved.value] : "done"}>
    <span class="what">${isState ? html`<${State} state=${moved.value} />` : isMark(moved) ? statusOf(moved.value) : worded("step", moved.type)}</span>
    <time title=${exact(moved.t)}>${brief(moved.t)}</time>
    <b>${personName(moved.author)}</b>
    ${moved.message && html`<p>${PLANNED.includes(moved.type) ? ofWindow(moved.message) : PASSING_ON.includes(moved.type) ? html`<${PagedInWords} message=${moved.message} />` : translateMessage(moved.message)}</p>`}
  </li>`;
}

/** @param {string} message */
function ofWindow(message) {
  const [id = "", ...reason] = message.split(": ");
  return html`<${ToWindow} id=${id}>${reason.join(": ") || id}<//>`;
}
