/** The filter panel: counts by field value; a click narrows the list. */
import { html, useMemo, useState } from "../base/html.js";
import { useStore } from "../base/store.js";
import { number, t, title } from "../base/text.js";
import { State } from "../ui/format.js";

/** @typedef {import("./list.js").Row} Row */
/** @typedef {Record<string, string>} Filter */

const FEW = 6;
const MANY = 40;

/**
 * Values of a row by the parameters of the list that find them.
 * @type {Record<string, (alarm: Row) => (string | null)[]>}
 */
const FACETS = {
  state: (alarm) => [String(alarm.state)],
  acked: (alarm) => [String(Boolean(alarm.ack))],
  acked_by: (alarm) => [alarm.ack?.author ?? null],
  snoozed: (alarm) => [String(Boolean(alarm.snooze))],
  component: (alarm) => [alarm.component],
  resource: (alarm) => [alarm.resource],
  connector: (alarm) => [alarm.connector],
  connector_name: (alarm) => [alarm.connector_name],
  tag: (alarm) => alarm.tags,
};
/** @type {Record<string, string>} what parts several values, where a list takes them: any of the states, all of the tags */
const SEVERAL = { state: ",", tag: "\t" };

/**
 * Counts the values of a facet, the most frequent first.
 * @param {Row[]} rows @param {string} name
 */
export function counted(rows, name) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const row of rows) for (const value of FACETS[name]?.(row) ?? []) if (value) counts.set(value, (counts.get(value) ?? 0) + 1);
  return [...counts].sort((one, other) => other[1] - one[1] || (one[0] < other[0] ? -1 : 1));
}

/** @param {{list: import("./list.js").AlarmList, filter: Filter, change: (filter: Filter) => void}} props */
export function Facets({ list, filter, change }) {
  const rows = useStore(list.tally);
  const facets = useMemo(() => (rows ? Object.keys(FACETS).map((name) => ({ name, counts: counted(rows, name) })) : []), [rows]);
  return html`<aside class="facets" aria-label=${t("Filters")}>
    ${facets.filter((each) => each.counts.length || filter[each.name]).map((each) => html`<${Facet} key=${each.name} ...${each} filter=${filter} change=${change} />`)}
  </aside>`;
}

/** @param {{name: string, counts: [string, number][], filter: Filter, change: (filter: Filter) => void}} props */
function Facet({ name, counts, filter, change }) {
  const [all, setAll] = useState(false);
  const chosen = (filter[name] ?? "").split(SEVERAL[name] ?? "\0").filter(Boolean);
  const press = (/** @type {string} */ value) => {
    const others = chosen.filter((each) => each !== value);
    const kept = SEVERAL[name] ? others : [];
    change({ ...filter, [name]: (chosen.includes(value) ? others : [...kept, value]).join(SEVERAL[name]) });
  };
  const missing = chosen.filter((value) => !counts.some(([each]) => each === value)).map((value) => /** @type {[string, number]} */ ([value, 0]));
  const shown = [...missing, ...counts].slice(0, all ? MANY : FEW);
  return html`<section><h2>${title(name)}</h2><ul>
    ${shown.map(([value, count]) => html`<li><button aria-pressed=${chosen.includes(value)} onClick=${() => press(value)}>
      <span>${labelOf(name, value)}</span><small>${number(count)}</small></button></li>`)}
    ${counts.length > FEW && html`<li><button class="more" aria-expanded=${all} onClick=${() => setAll(!all)}>${all ? t("Show less") : t("{count} more", { count: counts.length - FEW })}</button></li>`}
    ${all && counts.length > MANY && html`<li><small>${t("{count} more: use the search.", { count: number(counts.length - MANY) })}</small></li>`}
  </ul></section>`;
}

/** @param {string} name @param {string} value */
function labelOf(name, value) {
  if (name === "state") return html`<${State} state=${Number(value)} />`;
  return { true: t("yes"), false: t("no") }[value] ?? value;
}
