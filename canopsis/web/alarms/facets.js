/** The filter panel: counts by field value; a click narrows the list. */
import { displayName } from "../base/directory.js";
import { html, useMemo, useState } from "../base/html.js";
import { useStore } from "../base/store.js";
import { number, t } from "../base/text.js";
import { PROBLEM_STATES, State } from "../ui/format.js";
import { INFO, infosOf, isHeld, reader, titleOf } from "./fields.js";
import { businessServiceLabels } from "./naming.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {Record<string, string>} Filter */

const FEW = 6;
const MANY = 40;

/** The labels of the alarms with and without each mark. A mark is offered only while some alarm has it. */
const MARKS = new Map([
  ["unnotified", [{ label: "Nobody notified" }, { label: "No missed notification" }]],
  ["unhandled", [{ label: "Unhandled" }, { label: "Handled or OK" }]],
  ["acked", [{ label: "Acknowledged" }, { label: "Not acknowledged" }]],
  ["snoozed", [{ label: "Snoozed" }, { label: "Not snoozed" }]],
  ["maintenance", [{ label: "In maintenance" }, { label: "Not in maintenance" }]],
]);
const FACETS = ["state", ...MARKS.keys(), "team", "owner", "assignee", "acked_by", "component", "resource", "parent", "connector", "connector_name", "tag"];
/** @type {Record<string, string>} what parts several values, where a list takes them: all of the tags, any of the others */
const SEVERAL = { state: ",", tag: "\t", team: "\t", owner: "\t", assignee: "\t", parent: "\t" };

/**
 * Counts the values of a facet, the most frequent first.
 * @param {Row[]} rows @param {string} name
 */
export function counted(rows, name) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  const read = reader(name);
  for (const row of rows) for (const value of read(row)) if (value) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts].sort((one, other) => other[1] - one[1] || (one[0] < other[0] ? -1 : 1));
}

/** @param {{list: import("./model/alarm_list.js").AlarmList, filter: Filter, change: (filter: Filter) => void}} props */
export function Facets({ list, filter, change }) {
  const rows = useStore(list.tally);
  const facets = useMemo(() => (rows ? FACETS.map((name) => ({ name, counts: counted(rows, name), labels: businessServiceLabels(rows, name) })) : []), [rows]);
  const says = (/** @type {{name: string, counts: [string, number][]}} */ { name, counts }) =>
    filter[name] || counts.some(([value]) => !MARKS.has(name) || value === "true");
  const infos = [...new Set([...infosOf(rows), ...Object.keys(filter).filter((name) => name.startsWith(INFO) && filter[name])])];
  const held = useMemo(() => rows?.filter((row) => row.state && isHeld(row)).length ?? 0, [rows]);
  const heldNote = held > 0 && html`<p class="held">${t("Includes {count} in maintenance or delayed, unlike the counters above.", { count: held })}</p>`;
  return html`<aside class="facets" aria-label=${t("Filters")}>
    ${facets.filter(says).map((each) => html`<section key=${each.name}><h2 class=${MARKS.has(each.name) ? "hidden" : ""}>${titleOf(each.name)}</h2><${Facet} ...${each} filter=${filter} change=${change} />${each.name === "state" && heldNote}</section>`)}
    ${rows && html`<section><h2>${t("Problem state")}</h2><${ProblemStates} filter=${filter} change=${change} /></section>`}
    ${rows && infos.length > 0 && html`<section><h2>${t("Infos")}</h2>
      ${infos.map((name) => html`<${Info} key=${name} name=${name} rows=${rows} filter=${filter} change=${change} />`)}</section>`}
  </aside>`;
}

/**
 * The rows do not have the state of their problem, so these choices have no counts.
 * @param {{filter: Filter, change: (filter: Filter) => void}} props
 */
function ProblemStates({ filter, change }) {
  const chosen = (filter.problem_state ?? "").split(",").filter(Boolean);
  const toggle = (/** @type {string} */ name) => {
    const states = chosen.includes(name) ? chosen.filter((each) => each !== name) : [...chosen, name];
    change({ ...filter, problem_state: states.join(",") });
  };
  return html`<ul>${PROBLEM_STATES.map(({ name, label }) => html`<li key=${name}>
    <button aria-pressed=${chosen.includes(name)} onClick=${() => toggle(name)}><span>${t(label)}</span></button></li>`)}</ul>`;
}

/**
 * Alarms may have many infos: each is counted only while it is open.
 * @param {{name: string, rows: Row[], filter: Filter, change: (filter: Filter) => void}} props
 */
function Info({ name, rows, filter, change }) {
  const [open, setOpen] = useState(Boolean(filter[name]));
  return html`<details open=${open} onToggle=${(/** @type {any} */ event) => setOpen(event.currentTarget.open)}><summary>${titleOf(name)}</summary>
    ${open && html`<${Facet} name=${name} counts=${counted(rows, name)} filter=${filter} change=${change} />`}</details>`;
}

/** @param {{name: string, counts: [string, number][], labels?: Map<string, string>, filter: Filter, change: (filter: Filter) => void}} props */
function Facet({ name, counts, labels, filter, change }) {
  const [all, setAll] = useState(false);
  const between = name.startsWith(INFO) ? "\t" : SEVERAL[name];
  const chosen = (filter[name] ?? "").split(between ?? "\0").filter(Boolean);
  const press = (/** @type {string} */ value) => {
    const others = chosen.filter((each) => each !== value);
    const kept = between ? others : [];
    change({ ...filter, [name]: (chosen.includes(value) ? others : [...kept, value]).join(between) });
  };
  const missing = chosen.filter((value) => !counts.some(([each]) => each === value)).map((value) => /** @type {[string, number]} */ ([value, 0]));
  const listed = [...missing, ...counts].slice(0, all ? MANY : FEW);
  return html`<ul>
    ${listed.map(([value, count]) => html`<li key=${value}><button aria-pressed=${chosen.includes(value)} onClick=${() => press(value)}>
      <span>${labels?.get(value) ?? labelOf(name, value)}</span><small>${number(count)}</small></button></li>`)}
    ${counts.length > FEW && html`<li><button class="more" aria-expanded=${all} onClick=${() => setAll(!all)}>${all ? t("Show less") : t("{count} more", { count: counts.length - FEW })}</button></li>`}
    ${all && counts.length > MANY && html`<li><small>${t("{count} more: use the search.", { count: number(counts.length - MANY) })}</small></li>`}
  </ul>`;
}

/** @param {string} name @param {string} value */
function labelOf(name, value) {
  if (name === "state") return html`<${State} state=${Number(value)} />`;
  const mark = MARKS.get(name)?.[value === "true" ? 0 : 1];
  return mark ? t(mark.label) : displayName(name, value);
}
