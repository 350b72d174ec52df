/**
 * The alarms of a list as they stand, and the order in which they are shown.
 *
 * What changes is shown where it is. While somebody works in the list, what comes and what goes waits until `settle`: no row
 * moves by itself, unless it folds behind its cause or a storm begins.
 */
import { Store } from "../base/store.js";
import { RANK } from "../ui/format.js";
import { causeOf, gathered, leads, stateOf, weightOf } from "./causes/folding.js";
import { INFO, isHeld, shownState } from "./fields.js";
import { grouper, inGroups, isRow, linesOf } from "./groups.js";

/** @typedef {{author: string, message: string, t: number, until?: number, number?: string, url?: string}} Mark */
/**
 * @typedef {object} Alarm
 * @property {string} _id
 * @property {number} rev
 * @property {string} entity_id
 * @property {string} component
 * @property {string | null} resource
 * @property {number} state
 * @property {number} status
 * @property {string} output
 * @property {number} created
 * @property {number} updated
 * @property {boolean} open
 * @property {string[]} tags
 * @property {Mark | null} ack
 * @property {Mark | null} cancel
 * @property {Mark | null} snooze
 * @property {Mark | null} ticket
 * @property {Mark | null} last_comment
 */
/** @typedef {Alarm & Record<string, any>} Row */

/** @type {Record<string, (alarm: Row) => string | number>} */
const KEYS = {
  state: (alarm) => RANK[shownState(alarm)] ?? 0,
  resource: (alarm) => alarm.resource ?? "",
  assignee: (alarm) => alarm.assignee?.name ?? "",
  followers: (alarm) => alarm.followers?.alarms ?? 0,
};
/** @type {typeof KEYS} those of a folded list */
const OF_LINES = { ...KEYS, state: (alarm) => RANK[stateOf(alarm)] ?? 0, storm: weightOf };

/** The order of an address that names none. */
export const USUAL = "-created";

/** Digits of the longest whole number that an info may be. */
const DIGITS = 19;

/**
 * Returns the key that sorts by an info: it may be a text in one alarm and a number in the next, and 9 comes before 10.
 * @param {string} name
 */
function ofInfo(name) {
  const read = grouper(name);
  /** @type {Map<Row, string>} a sort asks for each many times */
  const keys = new Map();
  return (/** @type {Row} */ alarm) => {
    if (!keys.has(alarm)) keys.set(alarm, read(alarm).replace(/^\d+$/, (digits) => digits.padStart(DIGITS, "0")));
    return keys.get(alarm) ?? "";
  };
}

/**
 * Returns what puts alarms in the order of `sort`: names with commas, `-` before one for descending. Equal ones come as
 * the site lists them, so that rows stay where they are while the rest of the list is read.
 * @param {string} sort @param {boolean} folds then storms come first in the usual order
 */
function ordering(sort, folds) {
  const keys = `${folds && sort === USUAL ? "-storm" : sort},-created,-_id`.split(",").filter(Boolean).map((each) => {
    const name = each.replace(/^-/, "");
    const read = name.startsWith(INFO) ? ofInfo(name) : (folds ? OF_LINES : KEYS)[name] ?? ((/** @type {Row} */ alarm) => alarm[name] ?? "");
    return { read, sign: each.startsWith("-") ? -1 : 1 };
  });
  return (/** @type {Row} */ one, /** @type {Row} */ other) => {
    for (const { read, sign } of keys) {
      const [left, right] = [read(one), read(other)];
      if (left !== right) return left < right ? -sign : sign;
    }
    return 0;
  };
}

/** The connector of what the site says of itself: its deployment has tried an alarm. */
export const OWN = "canopsis";

/** @param {Row} row */
export const isOwn = (row) => row.connector === OWN;

/** Milliseconds between two countings of a list that keeps changing. */
const COUNT = 500;
/** Milliseconds for which rows are not added or removed after the pointer or the cursor moved in the list. */
const HOLD = 60_000;

/** @extends {Store<Row[]>} */
export class AlarmList extends Store {
  constructor() {
    super([]);
    /** @type {Map<string, Row>} */
    this.known = new Map();
    /** @type {Set<string>} shown, and no more what the list asks for */
    this.gone = new Set();
    /** @type {Set<string>} not shown yet */
    this.fresh = new Set();
    /** @type {Set<string>} */
    this.shown = new Set();
    /** @type {import("./groups.js").Line[]} what is drawn: the rows that are not hidden, under their headings */
    this.lines = [];
    /** The field that rows are grouped by; empty for none. */
    this.by = "";
    /** @type {Map<string, string>} the group that each row stands in, by id */
    this.places = new Map();
    /** @type {Set<string>} groups whose rows are hidden */
    this.closed = new Set();
    /** Whether a row belongs in another group by now. */
    this.strays = false;
    /** Whether alarms that do not count have no row. */
    this.hidesHeld = false;
    /** Whether followers stand behind the line of their cause. */
    this.folds = false;
    /** Whether the list has no filter. */
    this.isPlain = false;
    /** @type {Row[]} the rows that stand behind no other */
    this.heads = [];
    /** @type {Map<string, Row[]>} the rows behind each cause, by its id */
    this.behind = new Map();
    /** @type {Set<string>} causes whose followers are drawn */
    this.opened = new Set();
    /** @type {Set<string>} the causes that were storms when the list was last put in order */
    this.storms = new Set();
    this.sort = "";
    this.total = 0;
    this.whole = false;
    /** Why the site takes no such search; empty where it does. */
    this.refused = "";
    /** Why the last reading of the list failed. */
    this.failure = "";
    /** Whether rows may come, go and move as things happen. */
    this.follows = false;
    /** Whether alarms whose cause is filtered out are still grouped in one line. */
    this.standsIn = false;
    /** @type {Map<string, number>} what currently freezes the rows (pointer, cursor or selection), each with its expiry timer */
    this.holds = new Map();
    this.drawing = 0;
    /** What all counters count, so that they agree: `current` as it was a moment ago, null until the list is whole. */
    this.tally = new Store(/** @type {Row[] | null} */ (null));
    this.tallied = 0;
    this.tallying = 0;
  }

  /** @param {Row[]} rows */
  set(rows) {
    const kept = this.hidesHeld ? rows.filter((row) => !isHeld(row)) : rows;
    ({ heads: this.heads, behind: this.behind } = this.folds ? gathered(kept, this) : { heads: kept, behind: new Map() });
    const lines = this.by ? linesOf(this.heads, this) : this.heads;
    this.lines = this.opened.size ? lines.flatMap((line) => [line, ...this.inside(isRow(line) ? line._id : "")]) : lines;
    super.set(rows);
  }

  /**
   * Returns the rows that are drawn below the line of a cause.
   * @param {string} id
   */
  inside(id) {
    return (this.opened.has(id) && this.behind.get(id)) || [];
  }

  /**
   * Returns the lines that some of the current alarms make, and the alarms behind each.
   * @param {Row[]} rows
   */
  gather(rows) {
    return gathered(rows, { isPlain: this.isPlain, standsIn: this.standsIn });
  }

  /**
   * Keeps the rows still.
   * @param {string} by @param {boolean} [expires]
   */
  hold(by, expires = true) {
    clearTimeout(this.holds.get(by));
    this.holds.set(by, expires ? setTimeout(() => this.release(by), HOLD) : 0);
  }

  /** @param {string} by */
  release(by) {
    clearTimeout(this.holds.get(by));
    if (this.holds.delete(by)) this.draw();
  }

  /**
   * Returns the alarms that a line stands for when it is acted on.
   * @param {string} id @returns {Row[]}
   */
  alarmsOf(id) {
    const own = this.known.get(id);
    return own ? [own] : this.behind.get(id) ?? [];
  }

  /** @param {Row} row */
  hasLeft(row) {
    return row.isStandIn ? this.alarmsOf(row._id).every((each) => this.gone.has(each._id)) : this.gone.has(row._id);
  }

  /**
   * Opens the line of a cause, or closes it.
   * @param {string} id
   */
  toggle(id) {
    if (!this.opened.delete(id)) this.opened.add(id);
    this.set(this.value);
  }

  /** How many lines `settle` would add and remove. */
  get news() {
    if (!this.folds || !(this.fresh.size + this.gone.size)) return { fresh: this.fresh.size, gone: this.gone.size };
    const isNew = (/** @type {Row} */ row) => (row.isStandIn ? !this.behind.has(row._id) : this.fresh.has(row._id));
    const drawn = this.heads.flatMap((row) => [row, ...this.inside(row._id)]);
    return { fresh: this.gather(this.current).heads.filter(isNew).length, gone: drawn.filter((row) => this.hasLeft(row)).length };
  }

  /** The rows that are drawn, in order. */
  get visible() {
    return this.lines.filter(isRow);
  }

  /**
   * Closes groups, or opens them if all of them are closed.
   * @param {string[]} values
   */
  fold(values) {
    const opens = values.every((each) => this.closed.has(each));
    for (const each of values) this.closed[opens ? "delete" : "add"](each);
    this.set(this.value);
  }

  changed() {
    super.changed();
    this.tallying ||= setTimeout(() => {
      this.tallying = 0;
      this.tallied = this.whole ? Date.now() : 0;
      this.tally.set(this.whole ? this.current : null);
    }, this.whole ? this.tallied + COUNT - Date.now() : 0);
  }

  /**
   * Forgets all.
   * @param {string} sort
   */
  begin(sort) {
    for (const each of [this.known, this.gone, this.fresh, this.shown, this.opened, this.storms]) each.clear();
    Object.assign(this, { sort, total: 0, whole: false, refused: "", failure: "" });
    this.set([]);
  }

  /** All alarms that the list asks for as they are now, those too that no row shows yet. */
  get current() {
    return [...this.known.values()].filter((alarm) => !this.gone.has(alarm._id));
  }

  /**
   * Takes alarms as the API tells them; an older state than the known one is none.
   * @param {Row[]} changed @param {string[]} [gone]
   */
  take(changed, gone = []) {
    const groupOf = grouper(this.by);
    for (const alarm of changed) {
      const before = this.known.get(alarm._id);
      if (before && before.rev > alarm.rev) continue;
      // An open group of similar alerts stays open when another member comes to head it.
      if (before && alarm.followers?.similar && this.opened.delete(causeOf(before))) this.opened.add(alarm._id);
      this.known.set(alarm._id, alarm);
      this.gone.delete(alarm._id);
      if (!this.shown.has(alarm._id)) this.fresh.add(alarm._id);
      else if (this.by) this.strays ||= groupOf(alarm) !== this.places.get(alarm._id);
    }
    for (const id of gone) {
      this.fresh.delete(id);
      if (this.shown.has(id)) this.gone.add(id);
      else this.known.delete(id);
    }
    this.draw();
  }

  /** Puts everything in order: new ones come in, those that are gone leave. */
  settle() {
    for (const id of this.gone) this.known.delete(id);
    this.gone.clear();
    this.fresh.clear();
    this.shown = new Set(this.known.keys());
    this.strays = false;
    const rows = [...this.known.values()].sort(ordering(this.sort, this.folds));
    this.storms = new Set(rows.filter(weightOf).map((row) => row._id));
    const groupOf = grouper(this.by);
    this.places = new Map(this.by ? rows.map((row) => [row._id, groupOf(row)]) : []);
    this.set(this.by ? inGroups(rows, this.places) : rows);
  }

  /** Shows what changed, once a frame. Where there is no row yet but the site's own, nobody minds that rows move. */
  draw() {
    this.drawing ||= requestAnimationFrame(() => {
      this.drawing = 0;
      const waits = this.fresh.size + this.gone.size || this.strays;
      if ((waits && (this.follows || !this.holds.size || this.value.every(isOwn))) || this.hasNewStorm()) this.settle();
      else this.set(this.withFollowers(this.value.map((row) => this.known.get(row._id) ?? row)));
    });
  }

  /** Tells whether a storm has begun that does not have its place yet: that does not wait for the reader. */
  hasNewStorm() {
    return this.folds && this.current.some((row) => weightOf(row) && !this.storms.has(row._id));
  }

  /**
   * Returns rows with the new followers of the causes among them: those only raise a count.
   * @param {Row[]} rows
   */
  withFollowers(rows) {
    if (!this.folds || !this.fresh.size) return rows;
    const standIns = this.heads.filter((row) => row.isStandIn);
    const causes = [...rows.filter((row) => leads(row) && !this.gone.has(row._id)), ...standIns];
    const waiting = [...this.fresh].flatMap((id) => this.known.get(id) ?? []).filter(causeOf);
    const { behind } = gathered([...causes, ...waiting], {});
    for (const [cause, followers] of behind) {
      for (const { _id } of followers) {
        this.fresh.delete(_id);
        this.shown.add(_id);
        if (this.by) this.places.set(_id, this.places.get(cause) ?? "");
      }
    }
    return [...rows.flatMap((row) => [row, ...(behind.get(row._id) ?? [])]), ...standIns.flatMap((row) => behind.get(row._id) ?? [])];
  }
}
