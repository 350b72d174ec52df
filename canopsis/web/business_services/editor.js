/** The form of a business service, with a preview of its members and its state. */
import { call, post } from "../base/api.js";
import { unusedId } from "../base/directory.js";
import { operation, resolved } from "../base/document.js";
import { html } from "../base/html.js";
import { optionalItems } from "../base/loading.js";
import { t } from "../base/text.js";
import { zones } from "../base/zones.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { HolidaysInput } from "../forms/holidays.js";
import { entityFields } from "../lists/rules.js";
import { MORE_OPTIONS } from "../lists/schemas.js";
import { nameOf, STATES } from "../ui/format.js";
import { BUSINESS_SERVICES, pathOf } from "./health.js";
import { Members, Summary } from "./tree.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {Record<string, any>} Values */

/** The form has three choices that the API has not: the kind of each member, of the need, and of the service hours. */
const KINDS = {
  entity: { label: "a host or service" },
  pattern: { label: "all that meet conditions" },
  business_service: { label: "a business service" },
  group: { label: "a group of which only some must work" },
};
const NEEDS = { all: { label: "all of them" }, any: { label: "any one" }, some: { label: "a number or percentage" } };
const HOURS = { always: { label: "always" }, office: { label: "Monday to Friday, 08:00 to 18:00" }, other: { label: "other hours" } };
const OFFICE_HOURS = "Mon-Fri 08:00-18:00";

const HELP = {
  name: { label: "Such as Shop." },
  id: { label: "A name for scripts and files; empty: made from the name." },
  needs: { label: "Such as 2, 75% or all but 1." },
  group: { label: "Such as Web servers. The group is saved as a business service of its own." },
  entities: { label: "One per line, such as web1/http. Or add conditions below." },
  states: { label: "Lets a state of this member count as another one." },
};
const MEMBER_OPTIONS = { title: "Weight and states", shownWith: [] };
const SLA_OPTIONS = { title: "Holidays, and what counts as down", shownWith: ["holidays"] };

/** @param {Record<string, {label: string}>} options @param {string} title */
function choice(options, title) {
  const labels = Object.values(options).map((each) => each.label);
  return { title, enum: labels, default: labels[0] };
}

/** @param {Schema} properties @param {string[]} names @param {object} fold */
const folded = (properties, names, fold) => Object.fromEntries(names.map((name) => [name, { ...properties[name], "x-folded": fold }]));

/** Returns the first hosts and services by name, to suggest in a field. */
export async function entityNames() {
  const entities = await optionalItems("/api/v1/entities");
  return entities.filter((each) => each.type !== "connector" && each.component !== "business-services").map((each) => nameOf(each._id));
}

/** @param {Values[]} services */
function businessServiceChoice(services) {
  const labels = new Map(services.map(({ id, name }) => [id, name || id]));
  return { enum: [...labels.keys()], "x-labels": labels, description: "", default: undefined };
}

/** @param {Schema} member @param {Values[]} others @returns {Promise<Schema>} */
async function memberSchema({ properties }, others) {
  const when = (/** @type {keyof typeof KINDS} */ kind) => ({ "x-when": { kind: [KINDS[kind].label] } });
  const state = { type: "string", enum: STATES, "x-labels": new Map(STATES.map((each) => [each, t(each)])) };
  const states = { description: HELP.states.label, properties: Object.fromEntries(STATES.map((each) => [each, state])) };
  const pattern = { ...properties.pattern, default: undefined, "x-fields": await entityFields() };
  const ofGroup = (/** @type {string} */ description) => ({ type: "string", description, ...when("group") });
  return {
    required: [...Object.keys(KINDS), "needs"],
    properties: {
      kind: choice(KINDS, t("Kind")),
      entity: { ...properties.entity, title: "Host or service", suggested: entityNames, ...when("entity") },
      pattern: { ...pattern, ...when("pattern") },
      business_service: { ...businessServiceChoice(others), ...when("business_service") },
      group: { ...ofGroup(HELP.group.label), title: "Name of the group" },
      entities: { ...ofGroup(HELP.entities.label), title: "Hosts or services", type: "array", items: { type: "string" } },
      conditions: { ...pattern, format: "x-pattern", ...when("group") },
      needs: { ...ofGroup(HELP.needs.label), title: "At least" },
      ...folded({ ...properties, states }, ["weight", "when_missing", "states"], MEMBER_OPTIONS),
    },
  };
}

/** @param {Schema} sla @returns {Schema} */
function slaSchema({ properties, description }) {
  return {
    description,
    "x-name": "sla",
    properties: {
      target: properties.target,
      schedule: choice(HOURS, t("Service hours")),
      hours: { ...properties.hours, "x-when": { schedule: [HOURS.other.label] } },
      timezone: { ...properties.timezone, enum: zones(), format: "x-zone" },
      holidays: { ...properties.holidays, "x-folded": SLA_OPTIONS, "x-control": HolidaysInput },
      ...folded(properties, ["down", "unknown", "count_soft_states", "burn_alarm", "budget_exceeded"], SLA_OPTIONS),
    },
  };
}

/** @param {Values[]} others the business services that it may contain @param {boolean} isNew @returns {Promise<Schema>} */
async function formSchema(others, isNew) {
  const known = operation("POST", BUSINESS_SERVICES)?.body?.properties ?? {};
  const items = await memberSchema(resolved(known.members.items), others);
  const text = (/** @type {string} */ description) => ({ type: "string", default: "", description });
  const rare = { ...known, warn_below: text(known.warn_below.description), id: text(HELP.id.label) };
  return {
    required: isNew ? ["name", "members", "needs"] : ["members", "needs"],
    properties: {
      name: { ...known.name, description: HELP.name.label },
      members: { ...known.members, description: "", items, "x-item": { title: "Member {number}", label: "Add a member" } },
      rule: choice(NEEDS, t("How many must work")),
      needs: { ...text(HELP.needs.label), title: "At least", "x-when": { rule: [NEEDS.some.label] } },
      sla: slaSchema(resolved(known.sla)),
      ...folded(rare, ["team", "importance", "warn_below", "cap", "description", ...(isNew ? ["id"] : [])], MORE_OPTIONS),
    },
  };
}

/** @param {Values} service as the API has it @returns {Values} */
function toForm({ members, needs = "all", warn_below: warnBelow = "", sla, ...rest }) {
  const kindOf = (/** @type {Values} */ member) => Object.entries(KINDS).find(([name]) => member[name])?.[1].label;
  const rule =
    needs === "all" || needs === "any"
      ? { rule: NEEDS[/** @type {"all"} */ (needs)].label }
      : { rule: NEEDS.some.label, needs: String(needs) };
  const { hours = /** @type {string[]} */ ([]), ...terms } = sla ?? {};
  const usual = hours.length ? hours.join() === OFFICE_HOURS && HOURS.office : HOURS.always;
  return {
    ...rest,
    ...rule,
    warn_below: String(warnBelow),
    members: members.map((/** @type {Values} */ each) => ({ ...each, kind: kindOf(each) })),
    sla: { timezone: "UTC", ...terms, ...(usual ? { schedule: usual.label } : { schedule: HOURS.other.label, hours }) },
  };
}

/** @param {string} text */
const amountOf = (text) => (/^\d+$/.test(text.trim()) ? Number(text) : text);

/** @param {Values} given as the form has it @returns {Values} */
function fromForm({ members, rule, needs, warn_below: warnBelow = "", sla: { schedule, ...sla }, ...rest }) {
  return {
    ...rest,
    members: members.map((/** @type {Values} */ { kind: _, ...member }) => member),
    needs: rule === NEEDS.some.label ? amountOf(needs) : rule === NEEDS.any.label ? "any" : "all",
    warn_below: amountOf(warnBelow),
    sla: schedule === HOURS.office.label ? { ...sla, hours: [OFFICE_HOURS] } : sla,
  };
}

/**
 * Returns the business service that a group in the form stands for.
 * @param {Values} member
 */
function groupOf({ group, entities = [], conditions = {}, needs }) {
  const members = entities.map((/** @type {string} */ entity) => ({ entity }));
  if (Object.keys(conditions).length) members.push({ pattern: conditions });
  return { name: group, members, needs: amountOf(needs) };
}

/**
 * Saves the new groups of a business service, and then the business service. If that fails, it deletes the groups again.
 * @param {Values} service @param {Values[]} others @param {(service: Values) => Promise<unknown>} store
 */
async function saveWithGroups(service, others, store) {
  /** @type {Values[]} */
  const created = [];
  const members = [];
  try {
    for (const member of service.members) {
      const { group, entities: _entities, conditions: _conditions, needs: _needs, ...saved } = member;
      if (group) {
        saved.business_service = unusedId(group, [service, ...others, ...created], "group");
        created.push((await post(BUSINESS_SERVICES, { id: saved.business_service, ...groupOf(member) })).data[0]);
      }
      members.push(saved);
    }
    await store({ ...service, members });
  } catch (error) {
    await Promise.allSettled(created.map(({ id }) => call("DELETE", pathOf(id))));
    throw error;
  }
}

/** @param {Values} service @param {string} heading */
async function levelOf(service, heading) {
  const [level] = (await post(`${BUSINESS_SERVICES}/preview`, service)).data;
  return html`<h3>${heading}</h3><${Summary} health=${level} /><${Members} level=${level} />`;
}

/**
 * Groups do not exist before they are saved, so each has a preview of its own.
 * @param {Values} service
 */
function previewOf(service) {
  const groups = service.members.filter((/** @type {Values} */ each) => each.group);
  if (!groups.length) return levelOf(service, t("Right now, it would be"));
  const members = service.members.filter((/** @type {Values} */ each) => !each.group);
  const levels = groups.map((/** @type {Values} */ each) => levelOf(groupOf(each), each.group));
  return Promise.all(members.length ? [...levels, levelOf({ members }, t("Other members"))] : levels);
}

/** @param {(id: string) => void} done */
export async function askForNew(done) {
  const others = await optionalItems(BUSINESS_SERVICES);
  const save = async (/** @type {Values} */ given) => {
    const service = { id: unusedId(given.name, others, "business-service"), ...fromForm(given) };
    await saveWithGroups(service, others, (body) => post(BUSINESS_SERVICES, body));
    done(service.id);
  };
  const effect = (/** @type {Values} */ given) => previewOf(fromForm(given));
  ask(t("New business service"), await formSchema(others, true), save, { button: t("Save"), effect });
}

/** @param {Values} service @param {() => void} done */
export async function askForChange(service, done) {
  const edited = new EditedItem(pathOf(service.id), service, toForm);
  const others = (await optionalItems(BUSINESS_SERVICES)).filter((each) => each.id !== service.id);
  const save = async (/** @type {Values} */ given) => {
    const store = (/** @type {Values} */ body) =>
      edited.save(body.needs === "all" && !edited.data.needs ? { ...body, needs: undefined } : body);
    await saveWithGroups({ ...fromForm(given), id: service.id }, others, store);
    done();
  };
  const effect = (/** @type {Values} */ given) => previewOf({ ...fromForm(given), id: service.id });
  const options = { edited, button: t("Save"), effect };
  ask(`${t("Edit")}: ${service.name || service.id}`, await formSchema(others, false), save, options);
}
