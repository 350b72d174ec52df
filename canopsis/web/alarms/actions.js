/** Actions on alarms. The API describes them and their parameters. */
import { call, getOne, Problem } from "../base/api.js";
import { personName } from "../base/directory.js";
import { below, operation } from "../base/document.js";
import { html } from "../base/html.js";
import { loadModule } from "../base/loading.js";
import { may } from "../base/me.js";
import { route } from "../base/route.js";
import { Store } from "../base/store.js";
import { brief, number, t, title } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { complain, say } from "../ui/toast.js";
import { causeOf, isFolded, leads } from "./causes/folding.js";
import { askCause, lead } from "./causes/hand.js";
import { findCoveredTeams } from "./covered_teams.js";
import { findReplacedSnoozes } from "./model/applicability.js";
import { makeTicket } from "./ticket.js";

/** @typedef {import("../base/document.js").Operation} Operation */
/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {{name: string, label: string, key: string, undo: string, operation?: Operation}} Action maintenance has no `operation`: it saves a window */

const ONE = "/api/v1/alarms/{alarm_id}";
const MANY = "/api/v1/alarms/actions";
const WINDOWS = "/api/v1/maintenance-windows";
const PAUSES = [60, 120, 250, 500];
const NAMED = 5;
/** For how long alarms are put off, in seconds. */
const SPANS = [900, 3600, 14400, 86400, 604800];

/** Actions that are for a cause alone, even on its line: its followers go where it goes, and it needs one ticket. */
const ALONE = ["group", "ungroup", "declareticket"];

/** Actions that pass an alarm on. Their steps in its history have the same names. */
export const PASSING_ON = ["page", "escalate"];

/** Parameters that open no dialog by themselves: acknowledging takes one click. */
const OPTIONAL = ["message", "until_ok"];

/** How actions are called here, their keys, and what takes them back. Others have the name of the API. */
const KNOWN = [
  { name: "ack", label: "Acknowledge", key: "a", undo: "ackremove" },
  { name: "snooze", label: "Snooze", key: "s", undo: "unsnooze" },
  { name: "comment", label: "Comment", key: "c" },
  { name: "assign", label: "Assign", key: "w" },
  { name: "escalate", label: "Escalate now", key: "" },
  { name: "page", label: "Page somebody else", key: "" },
  { name: "assocticket", label: "Ticket", key: "t" },
  { name: "send", label: "Make a ticket", key: "" },
  { name: "resolve", label: "Resolve", key: "" },
  { name: "cancel", label: "Cancel alarm", key: "d", undo: "uncancel" },
  { name: "changestate", label: "Change state", key: "" },
  { name: "declareticket", label: "Declare ticket", key: "" },
  { name: "group", label: "Group", key: "G" },
  { name: "ackremove", label: "Remove acknowledgement", key: "" },
  { name: "unassign", label: "Remove assignment", key: "" },
  { name: "unsnooze", label: "End snooze", key: "" },
  { name: "uncancel", label: "Restore alarm", key: "" },
  { name: "ungroup", label: "Take out of the group", key: "" },
  { name: "lead", label: "This is the cause", key: "" },
];

/** Counts the actions that have finished, so that a screen without a live stream can reload at once. */
export const finishedActions = new Store(0);

export const loadMaintenance = () => loadModule(import("../maintenance/quick.js"));

/**
 * Returns the actions that the reader may take, the most usual first.
 * @returns {Action[]}
 */
export function actions() {
  const found = below(ONE).map((path) => operation("POST", path)).filter((each) => each && may(each));
  const names = found.map((each) => each?.path.split("/").pop() ?? "");
  const order = (/** @type {string} */ name) => (KNOWN.findIndex((each) => each.name === name) + 100) % 100;
  const listed = names.sort((one, other) => order(one) - order(other)).map((name) => {
    const known = KNOWN.find((each) => each.name === name);
    const own = /** @type {Operation} */ (found.find((each) => each?.path.endsWith(`/${name}`)));
    return { name, label: t(known?.label ?? title(name)), key: known?.key ?? "", undo: known?.undo ?? "", operation: own };
  });
  return may(operation("POST", WINDOWS)) ? [...listed, { name: "maintenance", label: t("Maintenance"), key: "m", undo: "" }] : listed;
}

/**
 * Does something to alarms; asks first for what it takes, unless it takes nothing but a reason.
 * @param {Action} action @param {Row[]} rows
 * @param {{asks?: boolean, listed?: Row[]}} [options] `asks` opens the dialog in any case; `listed` has the alarms of the list
 */
export async function act(action, rows, { asks = false, listed = [] } = {}) {
  if (!rows.length) return;
  if (!action.operation) {
    await loadMaintenance().then(({ maintain }) => maintain(rows)).catch(complain);
    return;
  }
  const count = coveredBy(action, rows);
  const about = count > 1 ? t("{action}: {count} alarms", { action: action.label, count: number(count) }) : action.label;
  const subject = rows.map((row) => row._id).join();
  if (action.name === "lead") return void (await Promise.all(rows.map(lead)).catch(complain));
  if (action.name === "send") return makeTicket(/** @type {Row} */ (rows[0])).catch(complain);
  if (PASSING_ON.includes(action.name)) return loadModule(import("./manual_pages.js")).then(({ askToPassOn }) => askToPassOn(action, rows), complain);
  if (action.name === "resolve") return askToResolve(action, { heading: about, subject }, (parameters) => begin(action, rows, parameters));
  if (action.name === "group") return askCause(about, rows, (others, parameters) => begin(action, others, parameters));
  const { event_id: _, with_followers: __, alert_fingerprint: ___, message, ...own } = action.operation.body?.properties ?? {};
  const { until_ok: untilOk, keep_if_worse: keepIfWorse, ...others } = own;
  const isAck = action.name === "ack";
  if (isAck) delete others.duration;
  // The checkbox comes after the message, so that the dialog opens ready for typing.
  const properties = { ...others, message, ...(untilOk && { until_ok: { ...untilOk, title: t("Until it is OK") } }) };
  if (keepIfWorse) properties.keep_if_worse = { ...keepIfWorse, title: t("Even if it gets worse") };
  if (isAck && asks) properties.duration = { type: "number", enum: SPANS, title: t("Expires after") };
  if (others.duration) properties.duration = { type: "number", enum: SPANS, default: 3600 };
  const teams = await findCoveredTeams(action.name, rows, { withFollowers: takesFollowers(action, rows), listed }).catch(complain);
  if (teams === undefined) return;
  const send = (/** @type {Record<string, any>} */ { whose, ...parameters }) =>
    teams?.own && whose !== "all" ? actOnOwn(action, rows, teams.own, parameters) : begin(action, rows, parameters);
  if (teams?.own) {
    const labels = new Map([["own", teams.own.label], ["all", t("Those of all teams")]]);
    properties.whose = { type: "string", title: t("Which alerts"), default: "own", enum: [...labels.keys()], "x-labels": labels };
  }
  if (!asks && !teams && Object.keys(properties).every((name) => OPTIONAL.includes(name)) && !action.operation.body?.required?.length) {
    await send({}).catch(complain);
    return;
  }
  const replaced = describeReplacedSnoozes(action, rows);
  const summary = () => (teams || replaced) && html`${replaced && html`<p>${replaced}</p>`}${teams?.summary}`;
  ask(about, { ...action.operation.body, properties, "x-summary": summary }, send, { subject, button: action.label });
}

/** @param {Action} action @param {any[]} rows */
function describeReplacedSnoozes(action, rows) {
  const snoozes = findReplacedSnoozes(action.name, rows);
  if (snoozes.length > 1) return t("This replaces {count} earlier snoozes.", { count: snoozes.length });
  return snoozes.map(({ author, until }) => t("This replaces the snooze of {name}, which ends: {time}.", { name: personName(author), time: brief(until) }))[0];
}

/**
 * Acts on the alarms that belong to the user's teams, and on their alerts in the alarms that they share with others.
 * @param {Action} action @param {Row[]} rows
 * @param {{alarmIds: string[], alerts: import("./covered_teams.js").CoveredAlert[]}} own @param {Record<string, any>} parameters
 */
async function actOnOwn(action, rows, own, parameters) {
  if (own.alarmIds.length) await start(action, rows, { alarm_ids: own.alarmIds, parameters });
  for (const { alarmId, key } of own.alerts) await start(action, rows, { alarm_ids: [alarmId], parameters: { ...parameters, alert_fingerprint: key } });
}

/**
 * Acts on an alarm and on those grouped under it. It asks only if they belong to several teams.
 * @param {Action} action @param {{alarm_id: string}} problem
 */
export async function actOnProblem(action, { alarm_id: id }) {
  // The cause may be outside the user's scope, while some of its followers are inside.
  const cause = await getOne(`/api/v1/alarms/${encodeURIComponent(id)}`).catch((error) => (isMissing(error) ? null : Promise.reject(error)));
  if (cause) await act(action, [cause]);
  else await start(action, [], { filter: { cause: id, unhandled: true }, parameters: {}, with_followers: true });
}

/**
 * Acknowledges or resolves one alert of an alarm.
 * @param {Action} action @param {Row} row @param {{id: string, output: string}} alert
 */
export function actOnAlert(action, row, alert) {
  const send = (/** @type {Record<string, any>} */ parameters) => start(action, [row], { alarm_ids: [row._id], parameters: { ...parameters, alert_fingerprint: alert.id } });
  if (action.name === "resolve") askToResolve(action, { heading: t("Resolve: {text}", { text: alert.output }), subject: row._id }, send);
  else send({}).catch(complain);
}

/** @param {Action} action @param {{heading: string, subject: string}} dialog @param {(parameters: Record<string, any>) => Promise<void>} send */
function askToResolve(action, { heading, subject }, send) {
  const warning = () => t("This cannot be undone. If the source reports the problem again, it is new and pages again.");
  ask(heading, { type: "object", properties: { message: action.operation?.body?.properties?.message }, "x-summary": warning }, send, { subject, button: action.label });
}

/** @param {Action} action @param {Row[]} rows */
const takesFollowers = (action, rows) => isFolded(route.value) && rows.some(leads) && !ALONE.includes(action.name);

/**
 * Counts the alarms that an action is for, with those behind the lines.
 * @param {Action} action @param {Row[]} rows
 */
function coveredBy(action, rows) {
  const causes = new Map(takesFollowers(action, rows) ? rows.filter(leads).map((row) => [row._id, row.followers.alarms]) : []);
  return rows.filter((row) => !causes.has(causeOf(row))).length + [...causes.values()].reduce((sum, each) => sum + each, 0);
}

/**
 * Has the broker take the events; what comes of them is told later.
 * @param {Action} action @param {Row[]} rows @param {Record<string, any>} parameters
 */
async function begin(action, rows, parameters) {
  const lines = takesFollowers(action, rows);
  await start(action, rows, { alarm_ids: rows.map((each) => each._id), parameters, ...(lines && { with_followers: true }) });
}

/** @param {Action} action @param {Row[]} rows those that the reader knows of @param {Record<string, any>} body */
async function start(action, rows, body) {
  const [task] = (await call("POST", MANY, { body: { action: action.name, ...body }, keyField: "task_id" })).data;
  watch(action, task).then((ended) => report(action, rows, task.alarm_ids ?? body.alarm_ids, ended, body.parameters?.alert_fingerprint), complain);
}

/**
 * Returns a task once it has ended.
 * @param {Action} action @param {any} task
 */
async function watch(action, task) {
  for (let turn = 0; task.pending; turn += 1) {
    if (turn > 2) say({ text: t("{action}: {done} of {total}", { action: action.label, done: number(task.total - task.pending), total: number(task.total) }) });
    await new Promise((done) => setTimeout(done, PAUSES[Math.min(turn, PAUSES.length - 1)]));
    task = await getOne(`${MANY}/${encodeURIComponent(task.task_id)}`);
  }
  return task;
}

/** @param {Action} action @param {Row[]} rows @param {string[]} ids of all alarms of the task @param {any} task @param {string} [alertId] */
function report(action, rows, ids, task, alertId) {
  const failed = new Map(task.failures.map((/** @type {any} */ each) => [each.alarm_id, each.reason]));
  // Ending a snooze would not bring back the one that it has replaced.
  const isReplacement = findReplacedSnoozes(action.name, /** @type {any[]} */ (rows)).length > 0;
  const back = isReplacement ? undefined : actions().find((each) => each.name === action.undo);
  const done = ids.filter((id) => !failed.has(id));
  const text = t(task.failed ? "{action}: {count} done, {failed} failed" : "{action}: {count} done", { action: action.label, count: task.applied, failed: number(task.failed) });
  finishedActions.set(finishedActions.value + 1);
  say({
    text,
    bad: task.failed > 0,
    details: rows.filter((each) => failed.has(each._id)).slice(0, NAMED).map((each) => `${each.component} ${each.resource ?? ""}: ${failed.get(each._id)}`),
    undo: back && done.length ? () => void start(back, rows, { alarm_ids: done, parameters: { alert_fingerprint: alertId } }).catch(complain) : undefined,
  });
}

/**
 * Tells whether an error says that a thing is not there.
 * @param {unknown} error
 */
export const isMissing = (error) => error instanceof Problem && error.status === 404;
