/** The firing and the ended alerts in an alarm's details. */
import { personName } from "../base/directory.js";
import { html, useState } from "../base/html.js";
import { brief, exact, number, t } from "../base/text.js";
import { State } from "../ui/format.js";
import { ProblemState } from "../why/problem_state.js";
import { actions, actOnAlert } from "./actions.js";
import { countAlerts } from "./columns.js";

/** @typedef {Record<string, any>} Alert */
/** @typedef {import("./model/alarm_set.js").Row} Alarm */

const FIRST_SHOWN = 5;
/** The rank of the states OK, warning, critical and unknown. */
const SEVERITIES = [0, 1, 3, 2];

/** @param {{alarm: Alarm, explanation: Record<string, any> | null}} props */
export function Alerts({ alarm, explanation }) {
  const [showsAll, setShowsAll] = useState(false);
  /** @type {Alert[]} */
  const alerts = alarm.open ? [...(alarm.alerts ?? [])] : [];
  if (!alerts.length) return null;
  alerts.sort((one, other) => (SEVERITIES[other.state] ?? 0) - (SEVERITIES[one.state] ?? 0));
  const shown = showsAll ? alerts : alerts.slice(0, FIRST_SHOWN);
  const items = shown.map((alert) => {
    const id = alert.fingerprint && `${alert.connector}/${alert.fingerprint}`;
    const paging = explanation?.alerts.find((/** @type {Alert} */ listed) => listed.id === id);
    return html`<${AlertItem} key=${id} id=${id} alarm=${alarm} alert=${alert} paging=${paging} />`;
  });
  return html`<section class="firing-alerts" aria-label=${t("Firing alerts")}>
    <h3>${t("Firing alerts")} <small>${number(countAlerts(alerts))}</small></h3>
    <ul>${items}</ul>
    ${shown.length < alerts.length && html`<button class="more" onClick=${() => setShowsAll(true)}>${t("Show all alerts")}</button>`}
  </section>`;
}

/** @param {{alerts: Alert[]}} props those of the alarm's explanation, the latest first */
export function EndedAlerts({ alerts }) {
  const [showsAll, setShowsAll] = useState(false);
  if (!alerts.length) return null;
  const shown = showsAll ? alerts : alerts.slice(0, FIRST_SHOWN);
  const namesOf = (/** @type {string[]} */ paged) => paged.map(personName).join(", ");
  const item = (/** @type {Alert} */ { id, text, ended, paged }) => html`<li key=${id}>
    <p><b>${text}</b></p>
    <p><small><time title=${exact(ended)}>${t("Ended: {time}", { time: brief(ended) })}</time></small></p>
    ${paged.length > 0 && html`<p><small>${t("Paged earlier: {names}", { names: namesOf(paged) })}</small></p>`}
  </li>`;
  return html`<section class="firing-alerts" aria-label=${t("Ended alerts")}>
    <h3>${t("Ended alerts")} <small>${number(alerts.length)}</small></h3>
    <ul>${shown.map(item)}</ul>
    ${shown.length < alerts.length && html`<button class="more" onClick=${() => setShowsAll(true)}>${t("Show all alerts")}</button>`}
  </section>`;
}

/** @param {{id: string, alarm: Alarm, alert: Alert, paging: Record<string, any> | undefined}} props */
function AlertItem({ id, alarm, alert, paging }) {
  const started = alert.started ?? alarm.created;
  const isOneOfSeveral = alarm.alerts.length > 1;
  const state = muteOf(alarm, alert) ?? paging?.problem_state;
  const pagedEarlier = (paging?.paged ?? []).filter((/** @type {string} */ name) => !state?.reached?.includes(name));
  const names = pagedEarlier.map(personName).join(", ");
  const facts = [alert.priority, alert.team, alert.connector_name || alert.connector].filter(Boolean);
  return html`<li>
    <p><${State} state=${alert.state} /> <b>${alert.output}</b>
      ${countAlerts([alert]) > 1 && ` ${t("and {number} more", { number: number(countAlerts([alert]) - 1) })}`}</p>
    <p><small><time title=${exact(started)}>${t("Started: {time}", { time: brief(started) })}</time>${facts.map((fact) => ` · ${fact}`)}</small>
      ${/^https?:\/\//i.test(alert.url ?? "") && html` <a href=${alert.url} target="_blank" rel="noopener noreferrer">${t("Open in the source")}</a>`}</p>
    <p class="labels">${labelsOf(alert).map((label) => html`<span class="tag">${label}</span>`)}</p>
    ${isOneOfSeveral && html`<${ProblemState} found=${state} />`}
    ${names && html`<p><small>${t("Paged earlier: {names}", { names })}</small></p>`}
    ${isOneOfSeveral && id && html`<${AlertActions} id=${id} alarm=${alarm} alert=${alert} />`}
  </li>`;
}

/** @param {Alert} alert @returns {string[]} */
function labelsOf({ labels, tags, overflow }) {
  if (overflow) return overflow.common_labels.length ? overflow.common_labels : overflow.common_tags;
  return labels ?? tags ?? [];
}

/**
 * Returns the problem state of an alert that is muted by itself. A mark on the whole alarm is shown as that.
 * @param {Alarm} alarm @param {Alert} alert
 */
function muteOf(alarm, { maintenance, marks = [], pending_until: pendingUntil }) {
  const muted = (/** @type {string | undefined} */ text, /** @type {number} */ until) => ({ state: "muted", text, until });
  if (maintenance) return muted(t("the maintenance window {window} covers this alert", maintenance), maintenance.until);
  const mark = marks.find((/** @type {Alert} */ own) => !alarm[own.kind]);
  if (!mark) return pendingUntil ? muted(t("a delay rule holds this alert back"), pendingUntil) : null;
  const name = personName(mark.author);
  /** @type {Record<string, string>} */
  const texts = {
    ack: t("{name} has acknowledged this alert", { name }),
    snooze: t("{name} has snoozed this alert", { name }),
    cancel: t("{name} has cancelled this alert", { name }),
  };
  return muted(texts[mark.kind], mark.until);
}

/** @param {{id: string, alarm: Alarm, alert: Alert}} props */
function AlertActions({ id, alarm, alert }) {
  const isAcknowledged = alarm.ack || alert.marks?.some((/** @type {Alert} */ mark) => mark.kind === "ack");
  /** @type {Record<string, string>} */
  const labels = { ...(!isAcknowledged && { ack: t("Acknowledge this alert") }), resolve: t("Resolve this alert") };
  const buttons = actions()
    .filter((action) => action.name in labels)
    .map((action) => {
      const start = () => actOnAlert(action, alarm, { id, output: alert.output ?? id });
      return html`<button key=${action.name} onClick=${start}>${labels[action.name]}</button>`;
    });
  return buttons.length > 0 && html`<div class="actions">${buttons}</div>`;
}
