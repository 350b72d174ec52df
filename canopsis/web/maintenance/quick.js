/** Maintenance from now on, for the chosen alarms or for an entity. */
import { dayOf } from "../base/days.js";
import { number, t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { ask } from "../forms/ask.js";
import { create, windowForm } from "./form.js";
import { previewOf } from "./preview.js";

/** @typedef {{entity_id: string, component?: string}} Target an alarm, or as much of an entity */

const HOUR = 3_600_000;
const SPANS = [{ label: "in 1 hour", hours: 1 }, { label: "in 4 hours", hours: 4 }];
const TIMES = [{ label: "today 08:00", days: 0, at: "08:00" }, { label: "today 18:00", days: 0, at: "18:00" }, { label: "tomorrow 08:00", days: 1, at: "08:00" }];
const OTHER = { label: "another time" };
const OWN = { label: "only these hosts and services" };
const HOSTS = { label: "their whole hosts" };

/** Returns the ends to choose from, each as what returns it in milliseconds: a dialog may stay open for a while. */
function ends() {
  const times = TIMES.map(({ label, days, at }) => ({ label, time: Date.parse(`${dayOf(new Date(), days).name}T${at}`) }));
  return Object.fromEntries([
    ...SPANS.map(({ label, hours }) => [label, (/** @type {number} */ now) => now + hours * HOUR]),
    ...times.filter(({ time }) => time > Date.now()).slice(0, 2).map(({ label, time }) => [label, () => time]),
  ]);
}

/**
 * Returns the fields of a window that cover the targets. A source has no host, and only a condition can name it.
 * @param {Target[]} targets @param {boolean} isWhole
 */
function coverOf(targets, isWhole) {
  /** @type {Record<string, Set<string>>} */
  const found = { hosts: new Set(), entities: new Set(), sources: new Set() };
  for (const { entity_id, component = "" } of targets) {
    if (entity_id.startsWith("connector:")) found.sources?.add(entity_id);
    else if (isWhole) found.hosts?.add(component);
    else found.entities?.add(entity_id);
  }
  const { sources, ...lists } = Object.fromEntries(Object.entries(found).filter(([, each]) => each.size).map(([name, each]) => [name, [...each]]));
  return sources ? { ...lists, pattern: { entity_id: { $in: sources } } } : lists;
}

/** @param {Target[]} targets @param {boolean} [isWhole] whether their whole hosts are chosen at first */
export async function maintain(targets, isWhole = false) {
  const choices = ends();
  const properties = {
    ending: { title: "Ends", enum: [...Object.keys(choices), OTHER.label], default: SPANS[0]?.label },
    stop: { type: "string", format: "date-time", "x-when": { ending: [OTHER.label] } },
    covers: { title: "Covers", enum: [OWN.label, HOSTS.label], default: (isWhole ? HOSTS : OWN).label },
    ...(await windowForm(["reason", "excuses_downtime"])).properties,
  };
  const windowOf = (/** @type {Record<string, any>} */ { ending, stop, covers, ...rest }, now = Date.now()) =>
    ({ ...coverOf(targets, covers === HOSTS.label), stop: stop ?? new Date(choices[ending](now)).toISOString(), timezone: ownZone(), ...rest });
  const about = targets.length > 1 ? t("{action}: {count} alarms", { action: t("Maintenance"), count: number(targets.length) }) : t("Maintenance");
  ask(about, { properties, required: ["stop"] }, (given, submittedAt) => create(windowOf(given, submittedAt)), { subject: targets.map((target) => target.entity_id).join(), button: t("Start maintenance"), effect: (given) => previewOf(windowOf(given)) });
}
