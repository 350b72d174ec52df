/** The part of an alarm's page that says who was told, who was not and why, and who is next. */
import { getOne } from "../base/api.js";
import { destinationInWords, recipientName } from "../base/directory.js";
import { placeOf } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { mayRead, useLoaded } from "../base/loading.js";
import { brief, number, t } from "../base/text.js";
import { Findings, reasonOf, ruleOf, throughOf, Time, untilOf, wordsOf } from "./findings.js";
import { TimelineButton } from "./timeline.js";

/** @typedef {Record<string, any>} Item */

const WHY = "/api/v1/alarms/{alarm_id}/why";
/** Milliseconds between two looks, as a delivery does not change its alarm: while one is near, and otherwise. */
const [SOON, LATER] = [2000, 30_000];

const KINDS = [
  { name: "maintenance-window", label: "Maintenance window {rule}" },
  { name: "delay-rule", label: "Delay rule {rule}" },
  { name: "flapping-rule", label: "Flapping rule {rule}" },
  { name: "silence-rule", label: "Silence rule {rule}" },
];
const EFFECTS = [{ name: "marks", label: "applies" }, { name: "ended", label: "has ended" }, { name: "matches", label: "matches the alarm" }];
const WITHHELD = [
  { name: "cause", label: "You may not see the messages about its cause." },
  { name: "events", label: "You may not see its events." },
  { name: "rules", label: "You may not see the rules that do not apply." },
];

/** @param {{name: string, label: string}[]} labels @param {string} name @param {Item} [values] */
const labelled = (labels, name, values) => t(labels.find((each) => each.name === name)?.label ?? name, values);

/** @param {string[]} names */
const listed = (names) => names.join(", ");

/**
 * Returns the explanation of an alarm's notifications, and keeps it current. Null until it is read, or if the user may not read it.
 * @param {Item} alarm
 */
export function useExplanation(alarm) {
  const [intervalMs, setIntervalMs] = useState(LATER);
  const load = mayRead(WHY) && ((/** @type {AbortSignal} */ signal) => getOne(placeOf(WHY, alarm._id), signal));
  const { value: found } = useLoaded(load, alarm._id, { intervalMs, revision: alarm.rev });
  useEffect(() => setIntervalMs(found && isBusy(found) ? SOON : LATER), [found]);
  return found;
}

/** @param {{alarm: Item, found: Item | null}} props */
export function Why({ alarm, found }) {
  return found && html`<section class="told" aria-label=${t("Who was notified, and why")}><h3>${t("Who was notified, and why")}</h3>
    <${Summary} found=${found} />
    <details class="folded"><summary>${t("Rules and decisions")}</summary><${Evidence} found=${found} /></details>
    <${TimelineButton} alarm=${alarm} />
  </section>`;
}

/** @param {Item} found */
function isBusy({ messages, next, held, problem_state: state }) {
  if (state?.reason === "delivering") return true;
  const near = (Date.now() + LATER) / 1000;
  return messages.some((/** @type {Item} */ each) => each.next_attempt < near) || next[0]?.t < near || held.some((/** @type {Item} */ each) => each.reason === "unseen");
}

/** @param {{title: string, count: number, children: any}} props */
const Part = ({ title, count, children }) => count > 0 && html`<h4>${title}</h4>${children}`;

/** @param {{found: Item}} props */
function Summary({ found }) {
  const { told, held, next, matching } = found;
  const messages = found.messages.filter((/** @type {Item} */ each) => !each.happened.includes("write-back"));
  // After a failure, it matters which of a person's channels it was.
  const nameOf = (/** @type {Item} */ { state, receiver }) => (state === "sent" ? recipientName(receiver) : destinationInWords(receiver));
  const named = (/** @type {string} */ state, earlier = false, among = messages) =>
    [...new Set(among.filter((/** @type {Item} */ each) => each.state === state && Boolean(each.earlier) === earlier).map((/** @type {Item} */ each) => each.receiver ? nameOf(each) : ruleOf(each.rule)))].join(", ");
  const lacksPage = ["waiting", "not_notified"].includes(found.problem_state?.state) && found.problem_state.reason !== "delivering";
  const hasPagedOthers = lacksPage && found.alerts.some((/** @type {Item} */ listed) => listed.paged.length && ["paged", "muted"].includes(listed.problem_state.state));
  const counts = (/** @type {Item} */ message) => (!lacksPage || hasPagedOthers) && !message.feed;
  const notCounted = named("sent", false, messages.filter((/** @type {Item} */ message) => !counts(message)));
  const [sent, failed, aboutCause] = [named("sent", false, messages.filter(counts)), named("failed"), named("sent", true)];
  const onlyEarlier = aboutCause && messages.every((/** @type {Item} */ each) => each.earlier);
  const { state: problemState, reason, through: name } = found.problem_state ?? {};
  const isPagedWithCause = problemState === "paged" && reason === "withheld";
  const none = isPagedWithCause ? t("The page about its cause {name} was delivered, and covers this alarm. That page is outside your scope.", { name })
    : found.withheld.includes("cause") && !messages.length ? t("It has no message of its own. Those about its cause {name} are outside your scope.", found.cause)
    : onlyEarlier ? t("No message since this alarm opened. Its cause was reported earlier to: {names}.", { names: aboutCause })
    : messages.length ? t("No message has been delivered.") : t(found.incomplete ? "No message can be shown." : "Nobody was told.");
  return html`<p class="verdict">${!matching.length && `${t("No notification rule matches this alarm.")} `}
      ${sent ? t(lacksPage ? "Messages about some of its alerts went to: {names}." : "Delivered to: {names}.", { names: sent }) : (!notCounted || isPagedWithCause) && none}
      ${notCounted && ` ${t("Sent, but not in place of a page: {names}.", { names: notCounted })}`}
      ${failed && html` <span class="bad">${t("Delivery failed to: {names}.", { names: failed })}</span>`}</p>
    ${told.length > 0 && html`<${Messages} all=${told} />`}
    <${Part} title=${t("Held back")} count=${held.length}><${Findings} all=${held} timed=${false} /><//>
    <${Part} title=${t("Next, unless somebody acknowledges")} count=${next.length}><${Findings} all=${next} /><//>`;
}

/** @param {{all: Item[]}} props */
const Messages = ({ all }) =>
  html`<ol class="findings">${all.map((each) => html`<li><${Time} at=${each.t} />
    <span>${throughOf(each.through)}${each.similar && `${t("Together with {name}:", { name: each.similar })} `}${wordsOf(each.happened)}${each.receiver && html` → <b>${destinationInWords(each.receiver)}</b>`} <small>${ruleOf(each.rule)}</small>
      <span class="outcome ${each.state !== "sent" && each.answer ? "bad" : ""}">${outcomeOf(each)}${each.digest && `, ${t("in a digest")}`}${each.answer && ` (${each.answer})`}</span></span></li>`)}</ol>`;

/** @param {Item} message */
function outcomeOf({ state, answer, next_attempt: at }) {
  if (state === "waiting") return answer && at ? t("not delivered yet; next attempt: {time}", { time: brief(at) }) : t("waiting to be sent");
  if (state === "withdrawn") return t("withdrawn");
  return state === "failed" ? t("not delivered, and given up") : t("delivered");
}

/** @param {{found: Item}} props */
function Evidence({ found }) {
  const { timing, events, log, messages, told, unmatched, unmatched_total: total, withheld } = found;
  return html`
    <${Part} title=${t("Windows and timing rules")} count=${timing.length}><ul>
      ${timing.map((/** @type {Item} */ each) => html`<li>${labelled(KINDS, each.kind, each)} ${labelled(EFFECTS, each.effect)}${untilOf(each.until)}</li>`)}</ul><//>
    <${Part} title=${t("Events")} count=${events.length}><ol class="findings">
      ${events.map((/** @type {Item} */ each) => html`<li><${Time} at=${each.t} /><span>${wordsOf(each.steps)} ${!each.trail && html`<small>${t("not in the event log")}</small>`}
        ${each.trail?.map((/** @type {Item} */ decision) => html`<span class="outcome">${decided(decision)}</span>`)}</span></li>`)}</ol><//>
    <${Part} title=${t("Decisions")} count=${log.length}><${Findings} all=${log} /><//>
    <${Part} title=${t("All messages")} count=${messages.length - told.length}><${Messages} all=${messages} /><//>
    <${Part} title=${t("Notification rules that do not apply")} count=${total}><ul>
      ${unmatched.map((/** @type {Item} */ each) => html`<li>${each.taken_by ? t("{rule}: the rule {other} applies instead", { rule: each.rule, other: each.taken_by }) : t("{rule}: fails on {fields}", { rule: each.rule, fields: listed(each.fields) })}</li>`)}
      ${total > unmatched.length && html`<li>${t("and {number} more", { number: number(total - unmatched.length) })}</li>`}</ul><//>
    ${withheld.map((/** @type {string} */ each) => html`<p><small>${labelled(WITHHELD, each)}</small></p>`)}
    ${found.incomplete && html`<p><small>${t("Messages older than 30 days, and the middle of a long series, are not shown.")}</small></p>`}`;
}

/** @param {Item} decision of an engine about an event */
function decided({ engine, what, rule = "", reason = "", code = "", detail = "" }) {
  if (engine === "event-filter") return `${t("Event filter, rule {rule}: {type}", { rule, type: wordsOf([what]) })}${reason && ` (${reason})`}`;
  if (engine !== "notification") return [engine, what, rule, reason].filter(Boolean).join(": ");
  if (what === "held") return t("The rule {rule} held back: {reason}", { rule, reason: reasonOf({ reason: code, text: reason, detail }) });
  const [isMet, words] = [what === "met", wordsOf(reason.split(", "))];
  return t(isMet ? "The rule {rule} matched on: {words}" : "The rule {rule} told of: {words}", { rule, words });
}
