/** A form control: text input, checkbox or choice. */
import { html, useEffect, useState } from "../base/html.js";
import { resolved } from "../base/document.js";
import { targetOf } from "../base/references.js";
import { span, t } from "../base/text.js";
import { STATES, STATUSES, statusOf } from "../ui/format.js";
import { Addresses } from "./addresses.js";
import { Picker } from "./picker.js";
import { expectYaml } from "./source.js";

/** @typedef {import("../base/document.js").Schema} Schema */

/** Fields whose text has several lines. */
const LONG = ["body"];
const MOST_ROWS = 14;

/** Labels for the steps of an alarm, in forms and in its history. */
const STEPS = [
  { name: "stateinc", label: "state rises" },
  { name: "statedec", label: "state falls" },
  { name: "statusinc", label: "status rises" },
  { name: "statusdec", label: "status falls" },
  { name: "ack", label: "acknowledged" },
  { name: "cancel", label: "cancelled" },
  { name: "resolve", label: "resolved" },
  { name: "snooze", label: "snoozed" },
  { name: "ackremove", label: "acknowledgement removed" },
  { name: "alertsend", label: "alert ended" },
  { name: "alertend", label: "alert ended" },
  { name: "alertack", label: "one alert acknowledged" },
  { name: "alertsnooze", label: "one alert snoozed" },
  { name: "newalert", label: "new alert" },
  { name: "assign", label: "assigned" },
  { name: "unassign", label: "assignment removed" },
  { name: "page", label: "paged by hand" },
  { name: "escalate", label: "escalated by hand" },
  { name: "assocticket", label: "ticket linked" },
  { name: "changestate", label: "state set manually" },
  { name: "declareticket", label: "ticket declared" },
  { name: "join", label: "joined the group of" },
  { name: "leave", label: "left the group of" },
  { name: "group", label: "grouped by hand" },
  { name: "ungroup", label: "ungrouped by hand" },
  { name: "pbhenter", label: "maintenance began" },
  { name: "pbhleave", label: "maintenance ended" },
  { name: "activate", label: "notifications began" },
  { name: "resume", label: "notifications resumed" },
  { name: "uncancel", label: "restored" },
  { name: "unsnooze", label: "snooze ended" },
  { name: "change_entity", label: "move to another host or service" },
  { name: "noevents", label: "no events" },
  { name: "entity", label: "host or service" },
  { name: "wake", label: "timer expired" },
];

/** @type {Record<string, string>} notifiers whose makers write their names otherwise */
const NOTIFIERS = { glpi: "GLPI", jsm: "Jira Service Management", pagerduty: "PagerDuty", servicenow: "ServiceNow", sms: "SMS", twilio_voice: "Twilio Voice",
  "write-back-alertmanager": "↩ Alertmanager", "write-back-icinga": "↩ Icinga 2", "write-back-nagios": "↩ Nagios", "write-back-zabbix": "↩ Zabbix" };

/**
 * Returns what a choice is called.
 * @param {string} name @param {any} value
 */
export function worded(name, value) {
  if (name === "notifier" && NOTIFIERS[value]) return NOTIFIERS[value];
  if (name === "runner" && value === "awx") return "AWX";
  if (name === "duration") return span(value);
  if (name === "status" && STATUSES[value]) return statusOf(Number(value));
  const known = name === "state" ? STATES[value] : STEPS.find((each) => each.name === value)?.label;
  const word = String(known ?? value).replaceAll("_", " ");
  return t(word);
}

/**
 * @param {{id: string, name: string, kind: string, schema: Schema, given: any, change: (given: any) => void, first?: boolean, wrong?: boolean}} props
 */
export function Control({ id, name, kind, schema, given, change, first = false, wrong = false }) {
  const said = { "aria-invalid": wrong ? "true" : undefined, "aria-describedby": `${id}-help` };
  const typed = (/** @type {any} */ event) => change(event.currentTarget.value);
  const props = { ...said, id, name, autofocus: first, value: given, onInput: typed };
  if (schema["x-control"]) return html`<${schema["x-control"]} input=${props} change=${change} />`;
  if (kind === "flag") return html`<input type="checkbox" ...${props} value=${undefined} checked=${given} onInput=${(/** @type {any} */ event) => change(event.currentTarget.checked)} />`;
  if (kind === "chips") return html`<${Choices} id=${id} name=${name} type="radio" choices=${schema.enum} chosen=${[given]} first=${first} choose=${(/** @type {any} */ each) => change(String(each))} />`;
  if (kind === "ticks") {
    const tick = (/** @type {any} */ each) => change(given.includes(each) ? given.filter((/** @type {any} */ other) => other !== each) : [...given, each]);
    return html`<${Ticks} id=${id} name=${name} common=${schema["x-common"]} choices=${resolved(schema.items).enum} chosen=${given} first=${first} choose=${tick} />`;
  }
  if (kind === "choice") {
    const listed = schema.nullable || schema.default === undefined ? ["", ...schema.enum] : schema.enum;
    // A zone has several names, and a browser lists only one.
    const choices = listed.map(String).includes(given) ? listed : [given, ...listed];
    return html`<select ...${props}>${choices.map((/** @type {any} */ each) => html`<option value=${String(each)}>${schema["x-labels"]?.get(each) ?? worded(name, each)}</option>`)}</select>`;
  }
  const target = targetOf(schema);
  if (kind === "lines" && (target || schema["x-addresses"])) return html`<${Addresses} input=${props} change=${change} target=${target} mode=${schema["x-addresses"]} />`;
  if (kind === "text" && target && !["recipient", "search"].includes(target)) return html`<${Picker} input=${props} change=${change} target=${target} except=${schema["x-except"]} />`;
  if (kind === "lines" || kind === "source" || LONG.includes(name)) {
    const rows = Math.min(MOST_ROWS, Math.max(LONG.includes(name) ? 6 : 3, given.split("\n").length));
    return html`<textarea ...${props} rows=${rows} class=${kind === "lines" ? kind : "source"} spellcheck="false" onFocus=${kind === "source" ? expectYaml : undefined}></textarea>`;
  }
  if (kind === "number") return html`<input inputmode="decimal" ...${props} />`;
  if (kind === "moment") return html`<input type="datetime-local" step=${schema["x-zoned"] ? 60 : 1} ...${props} />`;
  if (schema.writeOnly) return html`<input type="password" autocomplete=${name === "old" ? "current-password" : "new-password"} ...${props} />`;
  if (schema.suggested) return html`<${Suggesting} input=${props} suggested=${schema.suggested} />`;
  if (schema["x-offer"]) return html`<${Offering} input=${props} offer=${schema["x-offer"]} change=${change} />`;
  return html`<input ...${props} />`;
}

/**
 * A text input with one value that a click fills in.
 * @param {{input: Record<string, any>, offer: string, change: (given: string) => void}} props
 */
function Offering({ input, offer, change }) {
  return html`<input ...${input} />
    <div class="offered" role="group" aria-label=${t("Suggestions")}>
      ${input.value !== offer && html`<button type="button" onClick=${() => change(offer)}>${offer}</button>`}</div>`;
}

/**
 * A text with suggestions. They come later: keys that are pressed before a dialog opens would be taken for shortcuts.
 * @param {{input: Record<string, any>, suggested: () => Promise<string[]>}} props
 */
function Suggesting({ input, suggested }) {
  const [texts, setTexts] = useState(/** @type {string[]} */ ([]));
  useEffect(() => void suggested().then(setTexts, () => setTexts([])), []);
  return html`<input ...${input} list="${input.id}-texts" autocomplete="off" />
    <datalist id="${input.id}-texts">${texts.map((each) => html`<option value=${each} />`)}</datalist>`;
}

/**
 * Checkboxes. If some are `common`, the others are shown on request, or if they were chosen.
 * @param {{common?: string[], choices: any[], chosen: any[]}} props and those of Choices
 */
function Ticks({ common, choices, ...props }) {
  const [offered, setOffered] = useState(() => choices.filter((each) => !common || common.includes(each) || props.chosen.includes(each)));
  return html`<${Choices} ...${props} type="checkbox" choices=${offered} />
    ${offered.length < choices.length && html`<div class="more"><button type="button" class="quiet" onClick=${() => setOffered(choices)}>${t("{count} more", { count: choices.length - offered.length })}</button></div>`}`;
}

/** @param {{id: string, name: string, type: string, choices: any[], chosen: any[], choose: (choice: any) => void, first?: boolean}} props */
function Choices({ id, name, type, choices, chosen, choose, first = false }) {
  const isChosen = (/** @type {any} */ each) => chosen.some((other) => String(other) === String(each));
  const start = Math.max(choices.findIndex(isChosen), 0);
  return html`<div class="choices">${choices.map((each, place) => html`<label>
    <input type=${type} name=${id} autofocus=${first && place === start} value=${String(each)} checked=${isChosen(each)} aria-describedby="${id}-help" onInput=${() => choose(each)} />${headed(worded(name, each))}</label>`)}</div>`;
}

/** @param {string} text */
const headed = (text) => text.charAt(0).toUpperCase() + text.slice(1);
