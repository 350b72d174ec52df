/** Extra schemas for rule forms: condition fields and notifier settings. */
import { get } from "../base/api.js";
import { component, operation, resolved } from "../base/document.js";
import { html } from "../base/html.js";
import { screenAt } from "../base/route.js";
import { zones } from "../base/zones.js";
import { HolidaysInput } from "../forms/holidays.js";
import { HoursInput } from "../forms/hours.js";
import { scheduleOf } from "../forms/schedule.js";
import { reportsProblems, Sentence } from "../rules/escalation.js";
import { valuesInUse } from "../rules/inventory.js";
import { STATES, STATUSES } from "../ui/format.js";
import { MORE_OPTIONS, SCHEMAS } from "./schemas.js";

/** @typedef {import("../base/document.js").Schema} Schema */

const NOTIFIERS = "/api/v1/notifiers";
const TEXT = { type: "string" };
const FACTS = { team: TEXT, owner: TEXT, parents: { type: "array" } };
/** What the engine keeps on an alarm for itself. */
const INTERNAL = ["rev", "wake_at", "entity_tags", "alert_labels", "alert_teams", "snoozed_alerts", "recovered_snoozes", "kept_acks", "recovered_alerts", "ended_alerts", "resolve_delay", "older", "regrouped_at", "expired_at", "written_by", "_id", "id", "source_type", "with_cause", "paged_at", "paged_by", "failure_clocks", "needs", "worst_state", "worst_output"];

const ofAlarm = () => operation("GET", "/api/v1/alarms")?.answer?.properties;
const ofAlert = () => ({ ...ofAlarm(), priority: TEXT });
const ofEntity = () => ({ component: TEXT, resource: TEXT, tags: { type: "array" }, connector: TEXT, connector_name: TEXT, entity_id: TEXT });
/** Whose fields the conditions of rules name, by the path of the rules. Any other path that ends in `-rules` matches alarms. */
const SUBJECTS = {
  "/api/v1/event-filters": () => component("Event").properties,
  "/api/v1/maintenance-windows": ofAlert,
  "/api/v1/notification-rules": ofAlert,
  "/api/v1/delay-rules": ofAlert,
  "/api/v1/runbooks": ofAlert,
  "/api/v1/silence-rules": ofEntity,
};
/** What people look for first. */
const USUAL = ["component", "resource", "state", "output", "event_type", "tags", ...Object.keys(FACTS), "connector", "connector_name"];
/** What a rule is about is asked first, then what it does, then when it applies. */
const FIRST = ["id", "description", "watch", "by"];
const LAST = ["priority", "enabled", "hours", "holidays", "start", "stop", "timezone", "rrule", "exceptions"];
const FOLD = { title: "Apply only at certain times", shownWith: ["start", "stop", "hours"] };
const DIRECT = { title: "Or send each change at once, without a receiver", shownWith: ["notifier"] };
const COMMON_TRIGGERS = ["opened", "stateinc", "statedec", "resolve", "ack", "assign", "comment"];
const RECIPIENTS = { label: "Choose people, rotas, teams or receivers." };
/** The fields of a notification rule that few people change. */
const RARE = ["description", "on", "subject", "body", "enabled"];

/**
 * Returns the schema of a form for what a list has.
 * @param {string} path @param {Schema} schema of the body of the call @returns {Promise<Schema>}
 */
export async function formOf(path, schema) {
  const ownForm = await screenAt(path)?.form?.();
  return ownForm ? ownForm(schema) : genericForm(path, schema);
}

/** @param {string} path @param {Schema} schema of the body of the call @returns {Promise<Schema>} */
export async function genericForm(path, schema) {
  const known = schema.properties ?? {};
  if (path in SCHEMAS) return SCHEMAS[path]?.(schema);
  if (known.cron) return { ...schema, properties: { ...known, state: { ...known.state, title: "State of the alarm if a call is missed" }, timezone: { ...known.timezone, enum: zones(), format: "x-zone" } } };
  if (!known.pattern && !known.notifier) return schema;
  const fields = known.pattern ? fieldsOf(path, await valuesInUse()) : {};
  /** @type {Record<string, Record<string, Schema>>} fields that are asked for in the place of others */
  const instead = { pattern: { pattern: { ...known.pattern, "x-fields": fields } }, ...(known.notifier && (await receivers(known))) };
  // Without its empty default, the editor begins with a row to fill in.
  if (known.cause) instead.cause = { cause: { ...known.cause, default: undefined, "x-fields": fields } };
  if (known.otherwise) instead.pattern = { pattern: { ...known.pattern, default: undefined, "x-fields": fields }, otherwise: known.otherwise };
  if (known.escalate) Object.assign(instead, telling(known, instead));
  const schedule = Object.entries(known.pattern ? scheduleOf(known) : {}).map(([name, each]) => [name, { ...each, "x-folded": true }]);
  const properties = Object.entries({ ...known, ...Object.fromEntries(schedule) }).flatMap(([name, each]) => Object.entries(instead[name] ?? { [name]: each }));
  const place = (/** @type {[string, Schema]} */ [name]) => (FIRST.includes(name) ? FIRST.indexOf(name) - FIRST.length : LAST.indexOf(name) + 1);
  const ordered = properties.sort((one, other) => place(one) - place(other));
  if (!known.escalate) return { ...schema, "x-fold": FOLD, properties: Object.fromEntries(ordered) };
  const rare = ordered.filter(([name]) => RARE.includes(name)).map(([name, each]) => [name, { ...each, "x-folded": MORE_OPTIONS }]);
  const summary = (/** @type {Record<string, any>} */ rule) => html`<${Sentence} rule=${rule} />`;
  return { ...schema, "x-fold": FOLD, "x-summary": summary, properties: Object.fromEntries([...ordered.filter(([name]) => !RARE.includes(name)), ...rare]) };
}

/** Returns the fields that a condition on hosts and services can name. */
export const entityFields = async () => fieldsOf("/api/v1/silence-rules", await valuesInUse());

/** @param {string} path @param {Map<string, string[]>} inUse the values that hosts have @returns {Record<string, Schema>} */
function fieldsOf(path, inUse) {
  const found = SUBJECTS[/** @type {keyof typeof SUBJECTS} */ (path)]?.() ?? (path.endsWith("-rules") ? ofAlarm() : null) ?? {};
  /** @type {[string, Schema][]} */
  const all = Object.entries(found).map(([name, each]) => [name, resolved(/** @type {Schema} */ (each))]);
  const plain = all.filter(([name, each]) => each.type !== "object" && !resolved(each.items ?? {}).properties && !INTERNAL.includes(name));
  /** @type {Record<string, Schema>} */
  const known = { ...Object.fromEntries(plain), ...FACTS };
  const usual = USUAL.filter((name) => name in known).map((name) => [name, known[name]]);
  const listed = { ...(known.state && { state: { enum: [...STATES.keys()] } }), ...(known.status && { status: { enum: [...STATUSES.keys()] } }) };
  const offered = Object.fromEntries([...inUse].map(([name, values]) => [name, { ...known[name], "x-values": values }]));
  return plain.length ? { ...Object.fromEntries(usual), ...offered, ...known, ...offered, ...listed } : {};
}

/**
 * Returns the fields of a notification rule: who is told and when; a notifier only as long as nobody is named.
 * @param {Record<string, Schema>} known @param {Record<string, Record<string, Schema>>} instead with the notifier and its settings
 */
function telling({ on, to, after, repeat, group_interval, ack_timeout, nobody, hours, holidays, escalate = {} }, instead) {
  const step = resolved(escalate.items);
  const items = { ...step, properties: { ...step.properties, to: { ...step.properties.to, description: "", "x-addresses": true } } };
  const direct = (/** @type {string} */ name) =>
    Object.fromEntries(Object.entries(instead[name] ?? {}).map(([key, each]) => [key, { ...each, "x-without": "to", "x-folded": DIRECT }]));
  // A rule with a notifier, or one that reports only actions, sends at once.
  const ifPaging = { "x-if": (/** @type {Record<string, any>} */ drafts) => (drafts.to.given || !drafts.notifier?.given) && reportsProblems(drafts.on.given) };
  const times = { hours: { hours: { ...hours, "x-control": HoursInput, "x-folded": true } }, holidays: { holidays: { ...holidays, "x-control": HolidaysInput, "x-with": "hours", "x-folded": true } } };
  const who = {
    to: { ...to, title: "Notify", description: RECIPIENTS.label, "x-addresses": true },
    escalate: { ...escalate, ...ifPaging, title: "Escalation", items, "x-item": { title: "Escalation step {number}", label: "Add an escalation step" } },
    after: { ...after, ...ifPaging, title: "Wait before the first message" },
    repeat: { ...repeat, ...ifPaging, title: "Remind every" },
    group_interval: { ...group_interval, ...ifPaging, title: "Time between pages about one group", "x-folded": true },
    ack_timeout: { ...ack_timeout, ...ifPaging, title: "Acknowledgements expire after" },
  };
  const unlessNobody = Object.fromEntries(Object.entries(who).map(([name, field]) => [name, { ...field, "x-without": "nobody" }]));
  return { ...times, otherwise: {}, nobody: {}, on: { ...unlessNobody, nobody, on: { ...on, "x-common": COMMON_TRIGGERS } }, to: {}, after: {}, repeat: {}, group_interval: {}, ack_timeout: {}, escalate: {}, notifier: direct("notifier"), settings: direct("settings") };
}

/**
 * Returns the choice of a notifier, and the settings of each.
 * @param {Record<string, Schema>} known
 */
async function receivers({ notifier, settings }) {
  /** @type {{kind: string, settings: Schema}[]} */
  const kinds = (await get(NOTIFIERS)).data;
  const parts = kinds.map(({ kind, settings: { $ref, $defs } }) => {
    const own = $defs[$ref.split("/").pop()];
    return [`settings ${kind}`, { ...own, description: settings?.description, "x-name": "settings", "x-when": { notifier: [kind] } }];
  });
  return { notifier: { notifier: { ...notifier, enum: kinds.map((each) => each.kind).sort(), "x-all-shown": true } }, settings: Object.fromEntries(parts) };
}
