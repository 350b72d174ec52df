/** The order of the alarm list. */
import { RANK } from "../../ui/format.js";
import { stateOf, weightOf } from "../causes/folding.js";
import { INFO, shownState } from "../fields.js";
import { groupReader } from "./field_groups.js";

/** @typedef {import("./alarm_set.js").Alarm} Alarm */
/** @typedef {(alarm: Alarm) => string | number} SortKey */

export const DEFAULT_SORT = "-created";

/** Equal alarms keep the order of the API, so that rows stay where they are while the rest of the list is loaded. */
const TIE_BREAKERS = ["-created", "-_id"];

/** The number of digits of the largest integer in an info. */
const MAX_DIGITS = 19;

/** @type {Record<string, SortKey>} */
const ALARM_KEYS = {
  state: (alarm) => RANK[shownState(alarm)] ?? 0,
  assignee: (alarm) => alarm.assignee?.name ?? "",
  followers: (alarm) => alarm.followers?.alarms ?? 0,
};

/** @type {Record<string, SortKey>} */
const PROBLEM_KEYS = { ...ALARM_KEYS, state: (alarm) => RANK[stateOf(alarm)] ?? 0, storm: weightOf };

/** @param {string} field @param {boolean} isFolded @returns {SortKey} */
function findSortKey(field, isFolded) {
  if (field.startsWith(INFO)) {
    const readInfo = groupReader(field);
    // An info may be a text in one alarm and a number in the next, and 9 comes before 10.
    return (alarm) => readInfo(alarm).replace(/^\d+$/, (digits) => digits.padStart(MAX_DIGITS, "0"));
  }
  const keys = isFolded ? PROBLEM_KEYS : ALARM_KEYS;
  return keys[field] ?? ((/** @type {Record<string, any>} */ alarm) => alarm[field] ?? "");
}

/**
 * Returns the alarms in order. By default, a folded list begins with its storms.
 * @param {Iterable<Alarm>} alarms
 * @param {{sort: string, isFolded: boolean}} options `sort` has field names, separated by commas. A leading `-` reverses one.
 */
export function sortAlarms(alarms, { sort, isFolded }) {
  const chosen = isFolded && sort === DEFAULT_SORT ? ["-storm"] : sort.split(",").filter(Boolean);
  const fields = [...chosen, ...TIE_BREAKERS];
  const keys = fields.map((field) => findSortKey(field.replace(/^-/, ""), isFolded));
  const signs = fields.map((field) => (field.startsWith("-") ? -1 : 1));
  const entries = Array.from(alarms, (alarm) => ({ alarm, values: keys.map((key) => key(alarm)) }));
  entries.sort((one, other) => {
    for (let index = 0; index < signs.length; index++) {
      if (one.values[index] !== other.values[index]) return one.values[index] < other.values[index] ? -signs[index] : signs[index];
    }
    return 0;
  });
  return entries.map(({ alarm }) => alarm);
}
