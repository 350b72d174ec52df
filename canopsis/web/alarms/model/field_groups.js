/** Groups the rows of the alarm list under headings, by the value of a field. */
import { RANK } from "../../ui/format.js";
import { stateOf } from "../causes/folding.js";
import { isHeld, isUnhandled, reader, shownState } from "../fields.js";

/** @typedef {import("./alarm_set.js").Alarm} Alarm */
/**
 * The heading of a group.
 * @typedef {object} Group
 * @property {string} value
 * @property {string[]} ids the rows that still match the search
 * @property {number} state the worst state, without the alarms that are in maintenance or delayed
 * @property {number} unhandled
 */
/** @typedef {Alarm | Group} Line */

const { compare } = new Intl.Collator(undefined, { numeric: true });

/** @param {Line} line @returns {line is Alarm} */
export const isRow = (line) => "_id" in line;

/**
 * Returns a function that finds an alarm's group. An alarm with several values has one row, in the group of that combination.
 * @param {string} field @returns {(alarm: Alarm) => string}
 */
export function groupReader(field) {
  const readValues = reader(field);
  return (alarm) => [...readValues(alarm)].sort().join(", ");
}

export class FieldGroups {
  /** @type {Set<string>} the groups whose rows are hidden */
  closed = new Set();
  /** Whether an alarm has changed so that its row belongs in another group. */
  hasMisplacedRow = false;
  /** @type {Map<string, string>} the group that each row is shown in */
  #groupById = new Map();
  #readGroup;

  /** @param {string} field */
  constructor(field) {
    this.#readGroup = groupReader(field);
  }

  /** Assigns rows to their groups, and returns them group by group. Those without a value come last. @param {Alarm[]} rows */
  arrange(rows) {
    this.#groupById = new Map(rows.map((row) => [row._id, this.#readGroup(row)]));
    this.hasMisplacedRow = false;
    const groups = [...Map.groupBy(rows, (row) => this.#groupOf(row._id))];
    groups.sort(([one], [other]) => Number(!one) - Number(!other) || compare(one, other));
    return groups.flatMap(([, members]) => members);
  }

  /** @param {Alarm} alarm */
  recordChange(alarm) {
    const shownIn = this.#groupById.get(alarm._id);
    if (shownIn !== undefined && shownIn !== this.#readGroup(alarm)) this.hasMisplacedRow = true;
  }

  /** Puts a new row in the group of another, until the rows are arranged again. @param {string} id @param {string} neighbourId */
  placeBeside(id, neighbourId) {
    this.#groupById.set(id, this.#groupOf(neighbourId));
  }

  /** Closes groups, or opens them if all of them are closed. @param {string[]} [values] by default, all groups */
  toggle(values = [...this.#groupById.values()]) {
    const areClosed = values.every((value) => this.closed.has(value));
    for (const value of values) {
      if (areClosed) this.closed.delete(value);
      else this.closed.add(value);
    }
  }

  /**
   * Returns the headings, each followed by its rows unless it is closed.
   * @param {Alarm[]} rows in the order of `arrange` @param {{goneIds: Set<string>, isFolded: boolean}} options
   */
  buildLines(rows, { goneIds, isFolded }) {
    /** @type {Line[]} */
    const lines = [];
    /** @type {Group | undefined} */
    let group;
    for (const row of rows) {
      const value = this.#groupOf(row._id);
      if (group?.value !== value) {
        group = { value, ids: [], state: 0, unhandled: 0 };
        lines.push(group);
      }
      if (!this.closed.has(value)) lines.push(row);
      if (goneIds.has(row._id)) continue;
      group.ids.push(row._id);
      if (isUnhandled(row)) group.unhandled += 1;
      const state = isFolded ? stateOf(row) : shownState(row);
      if (!isHeld(row) && RANK[state] > RANK[group.state]) group.state = state;
    }
    return lines;
  }

  /** @param {string} id */
  #groupOf(id) {
    return this.#groupById.get(id) ?? "";
  }
}
