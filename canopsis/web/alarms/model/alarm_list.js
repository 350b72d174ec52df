/**
 * The state of the alarm list.
 *
 * A changed alarm is updated in its row. While the user works in the list, rows are added, removed and moved only by `settle`,
 * unless an alarm is grouped under its cause or a storm begins.
 */
import { Store } from "../../base/store.js";
import { causeOf, leads, weightOf } from "../causes/folding.js";
import { isHeld } from "../fields.js";
import { AlarmSet } from "./alarm_set.js";
import { FieldGroups, isRow } from "./field_groups.js";
import { Holds } from "./holds.js";
import { optionsOf } from "./list_options.js";
import { findProblems } from "./problems.js";
import { sortAlarms } from "./sorting.js";
import { Tally } from "./tally.js";

/** @typedef {import("./alarm_set.js").Alarm} Alarm */
/** @typedef {import("./field_groups.js").Line} Line */
/**
 * @typedef {object} Loading
 * @property {boolean} isComplete all pages have been read at least once
 * @property {number} total the number of matches that the API has reported
 * @property {string} rejection why the API has rejected the search
 * @property {string} failure why the last read has failed
 */

/** @type {Readonly<Loading>} */
const NOT_LOADED = { isComplete: false, total: 0, rejection: "", failure: "" };

/** The connector of Canopsis's own alarms, such as the test alarm of a deployment. */
export const OWN_CONNECTOR = "canopsis";

/** @param {Alarm} alarm */
export const isOwn = (alarm) => alarm.connector === OWN_CONNECTOR;

/**
 * Its value is the alarms that have a row, in order, including the hidden rows.
 * @extends {Store<Alarm[]>}
 */
export class AlarmList extends Store {
  /** @type {Readonly<import("./list_options.js").ListOptions>} */
  options = optionsOf({});
  loading = NOT_LOADED;
  alarms = new AlarmSet();
  /** @type {FieldGroups | null} */
  groups = null;
  /** @type {import("./problems.js").Problems} */
  problems = findProblems([]);
  /** @type {Line[]} the visible rows and their headings */
  lines = [];
  /** @type {Set<string>} the causes whose followers are visible */
  expandedIds = new Set();
  holds = new Holds(() => this.#requestFrame());
  tally = new Tally(this);
  /** @type {Set<string>} the causes that were storms when the rows were last sorted */
  #stormIds = new Set();
  #hasRequestedFrame = false;

  constructor() {
    super([]);
  }

  /** Empties the list for another search. */
  reset() {
    this.loading = NOT_LOADED;
    this.alarms = new AlarmSet();
    this.expandedIds.clear();
    this.settle();
  }

  /** @param {import("./list_options.js").ListOptions} options */
  configure(options) {
    if (options.groupBy !== this.options.groupBy) this.groups = options.groupBy ? new FieldGroups(options.groupBy) : null;
    this.options = options;
    this.settle();
  }

  /** @param {Partial<Loading>} progress */
  setLoading(progress) {
    this.loading = { ...this.loading, ...progress };
    this.#requestFrame();
  }

  /**
   * Records changes from the API. They are shown with the next frame.
   * @param {Alarm[]} changed @param {string[]} [goneIds] the alarms that no longer match the search
   */
  update(changed, goneIds = []) {
    for (const alarm of changed) {
      const previous = this.alarms.byId.get(alarm._id);
      if (!this.alarms.put(alarm)) continue;
      // An expanded group of similar alerts stays so when another member comes to head it.
      if (previous && alarm.followers?.similar && this.expandedIds.delete(causeOf(previous))) this.expandedIds.add(alarm._id);
      this.groups?.recordChange(alarm);
    }
    for (const id of goneIds) this.alarms.remove(id);
    this.#requestFrame();
  }

  /** Adds the new rows, removes those that have left, and sorts them. */
  settle() {
    this.alarms.markShown();
    const rows = sortAlarms(this.alarms.byId.values(), this.options);
    this.#stormIds = new Set(rows.filter(weightOf).map((row) => row._id));
    this.#show(this.groups?.arrange(rows) ?? rows);
  }

  /** Shows or hides the followers of a cause. @param {string} causeId */
  toggleFollowers(causeId) {
    if (!this.expandedIds.delete(causeId)) this.expandedIds.add(causeId);
    this.#show(this.value);
  }

  /** Closes groups, or opens them if all of them are closed. @param {string[]} [values] by default, all groups */
  toggleGroups(values) {
    this.groups?.toggle(values);
    this.#show(this.value);
  }

  get visibleRows() {
    return this.lines.filter(isRow);
  }

  /** How many lines `settle` would add and remove. */
  get pendingLines() {
    const { newIds, goneIds, differsFromRows } = this.alarms;
    if (!this.options.isFolded || !differsFromRows) return { added: newIds.size, removed: goneIds.size };
    const { heads, followers } = this.problems;
    const isNew = (/** @type {Alarm} */ row) => (row.isStandIn ? !followers.has(row._id) : newIds.has(row._id));
    const rows = heads.flatMap((row) => [row, ...this.visibleFollowersOf(row._id)]);
    return {
      added: findProblems(this.alarms.current, this.options).heads.filter(isNew).length,
      removed: rows.filter((row) => this.hasLeft(row)).length,
    };
  }

  /** @param {string} causeId */
  visibleFollowersOf(causeId) {
    return (this.expandedIds.has(causeId) && this.problems.followers.get(causeId)) || [];
  }

  /** Returns the alarms that an action on a line applies to. @param {string} id @returns {Alarm[]} */
  alarmsOf(id) {
    const alarm = this.alarms.byId.get(id);
    return alarm ? [alarm] : (this.problems.followers.get(id) ?? []);
  }

  /** Returns whether the alarms of a row no longer match the search. @param {Alarm} row */
  hasLeft(row) {
    const alarms = row.isStandIn ? this.alarmsOf(row._id) : [row];
    return alarms.every((alarm) => this.alarms.goneIds.has(alarm._id));
  }

  /** @param {Alarm[]} rows */
  #show(rows) {
    const { isFolded, hidesHeld } = this.options;
    const { goneIds } = this.alarms;
    const kept = hidesHeld ? rows.filter((row) => !isHeld(row)) : rows;
    this.problems = isFolded ? findProblems(kept, { ...this.options, goneIds }) : { heads: kept, followers: new Map() };
    const lines = this.groups?.buildLines(this.problems.heads, { goneIds, isFolded }) ?? this.problems.heads;
    const withFollowers = (/** @type {Line} */ line) => [line, ...(isRow(line) ? this.visibleFollowersOf(line._id) : [])];
    this.lines = this.expandedIds.size ? lines.flatMap(withFollowers) : lines;
    this.set(rows);
  }

  #requestFrame() {
    if (this.#hasRequestedFrame) return;
    this.#hasRequestedFrame = true;
    requestAnimationFrame(() => {
      this.#hasRequestedFrame = false;
      if (this.#shouldSettle()) this.settle();
      else this.#show(this.#addNewFollowers(this.value.map((row) => this.alarms.byId.get(row._id) ?? row)));
    });
  }

  #shouldSettle() {
    const isOutOfDate = this.alarms.differsFromRows || this.groups?.hasMisplacedRow;
    // Nobody minds if the test alarm of a deployment moves.
    if (isOutOfDate && (this.options.alwaysMoves || !this.holds.isActive || this.value.every(isOwn))) return true;
    const isNewStorm = (/** @type {Alarm} */ alarm) => weightOf(alarm) && !this.#stormIds.has(alarm._id);
    return this.options.isFolded && this.alarms.current.some(isNewStorm);
  }

  /** Returns the rows with the new followers of their causes. Those only raise a count, so they need not wait. @param {Alarm[]} rows */
  #addNewFollowers(rows) {
    const { byId, newIds, goneIds } = this.alarms;
    if (!this.options.isFolded || !newIds.size) return rows;
    const standIns = this.problems.heads.filter((row) => row.isStandIn);
    const causes = [...rows.filter((row) => leads(row) && !goneIds.has(row._id)), ...standIns];
    const candidates = [...newIds].flatMap((id) => byId.get(id) ?? []).filter(causeOf);
    const { followers } = findProblems([...causes, ...candidates]);
    for (const [causeId, members] of followers) {
      for (const member of members) {
        newIds.delete(member._id);
        this.groups?.placeBeside(member._id, causeId);
      }
    }
    const followersOf = (/** @type {Alarm} */ cause) => followers.get(cause._id) ?? [];
    return [...rows.flatMap((row) => [row, ...followersOf(row)]), ...standIns.flatMap(followersOf)];
  }
}
