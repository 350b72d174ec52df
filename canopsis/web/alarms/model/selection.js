/** What an action on the alarm list applies to: the selected rows, the alarm whose details are open, or the row at the cursor. */
import { Store } from "../../base/store.js";

/** @typedef {import("./alarm_list.js").AlarmList} AlarmList */
/** @typedef {import("./alarm_set.js").Alarm} Alarm */

/**
 * Its value is the set of selected ids.
 * @extends {Store<Set<string>>}
 */
export class Selection extends Store {
  /** The id of the row that the keyboard is on. */
  cursor = "";
  /** Where a range of rows begins. */
  #anchor = "";
  /** The alarm whose details are open. The list may not have it. */
  #openedId = "";
  /** @type {Alarm | null} */
  #loadedAlarm = null;
  /** @type {Set<string>} the selected ids whose alarms were open at the last change of the list */
  #selectedWhileOpen = new Set();
  #list;

  /** @param {AlarmList} list */
  constructor(list) {
    super(new Set());
    this.#list = list;
    list.watch(() => this.#dropEndedRows());
    this.watch(() => (this.value.size ? list.holds.add("selection") : list.holds.release("selection")));
  }

  /** @param {Set<string>} ids */
  set(ids) {
    this.#selectedWhileOpen = new Set([...ids].filter((id) => this.#isOpen(id)));
    if (!ids.size && this.#openedId) this.cursor = this.#openedId;
    super.set(ids);
  }

  /** @param {string} id */
  #isOpen(id) {
    return this.#list.alarmsOf(id).some((alarm) => alarm.open);
  }

  /** Unselects the alarms that have been resolved, or no longer match the search. */
  #dropEndedRows() {
    const list = this.#list;
    const isListed = (/** @type {string} */ id) => list.alarmsOf(id).some((alarm) => !list.alarms.goneIds.has(alarm._id));
    const kept = [...this.value].filter((id) => isListed(id) && (this.#isOpen(id) || !this.#selectedWhileOpen.has(id)));
    if (kept.length === this.value.size) return;
    // Rows do not move while any are selected. Keep them in place when the selection empties by itself.
    if (list.alarms.goneIds.size) list.holds.add("cursor");
    this.set(new Set(kept));
  }

  /** The index of the cursor in the list's lines, or -1 if its row is not shown. */
  get cursorLine() {
    return this.#list.lines.findIndex((line) => "_id" in line && line._id === this.cursor);
  }

  /** Returns the id of the row that is some rows below the cursor, or above it. @param {number} steps */
  idNearCursor(steps) {
    const rows = this.#list.visibleRows;
    const index = rows.findIndex((row) => row._id === this.cursor) + steps;
    return rows[Math.min(Math.max(index, 0), rows.length - 1)]?._id ?? "";
  }

  /** @param {string} id */
  moveCursor(id) {
    this.cursor = id;
    this.#list.holds.add("cursor");
    this.changed();
  }

  /** Records whose details are open, however the user got there. @param {string} id empty for none */
  setOpened(id) {
    if (id === this.#openedId) return;
    this.#openedId = id;
    if (id) this.cursor = id;
    this.changed();
  }

  /** Records the alarm that the details have loaded. @param {Alarm} alarm */
  setLoadedAlarm(alarm) {
    this.#loadedAlarm = alarm;
  }

  get selectedAlarms() {
    return [...this.value].flatMap((id) => this.#list.alarmsOf(id));
  }

  /** The alarms of the open details, or else those of the row at the cursor. @returns {Alarm[]} */
  get currentAlarms() {
    if (!this.#openedId) return this.cursorLine < 0 ? [] : this.#list.alarmsOf(this.cursor);
    const loaded = this.#loadedAlarm?._id === this.#openedId ? [this.#loadedAlarm] : [];
    const listed = this.#list.alarmsOf(this.#openedId);
    const isOutdated = this.#list.alarms.goneIds.has(this.#openedId) && loaded.length > 0;
    return listed.length && !isOutdated ? listed : loaded;
  }

  /** Whether rows are selected while the details show another alarm. Only the user knows which a shortcut is for. */
  get isAmbiguous() {
    return this.value.size > 0 && this.#openedId !== "" && !this.value.has(this.#openedId);
  }

  /** The alarms that a shortcut applies to. */
  get targets() {
    return this.value.size ? this.selectedAlarms : this.currentAlarms;
  }

  /** @param {string} id */
  toggle(id) {
    const selected = new Set(this.value);
    if (!selected.delete(id) && this.#list.alarmsOf(id).length) selected.add(id);
    this.cursor = id;
    this.#anchor = id;
    this.set(selected);
  }

  /** Selects all rows from the one that was selected last to this one. @param {string} id */
  extendTo(id) {
    const ids = this.#list.visibleRows.map((row) => row._id);
    const start = [this.#anchor, this.cursor].find((candidate) => ids.includes(candidate)) ?? id;
    const [first, last] = [ids.indexOf(start), ids.indexOf(id)].sort((one, other) => one - other);
    this.cursor = id;
    this.add(ids.slice(Math.max(first, 0), last + 1));
  }

  /** @param {string[]} ids */
  add(ids) {
    this.set(new Set([...this.value, ...ids]));
  }

  /** Selects every line that the search finds. Returns false, and selects nothing, while the list is loading. */
  selectAll() {
    if (!this.#list.loading.isComplete) return false;
    this.#list.settle();
    this.set(new Set(this.#list.problems.heads.map((row) => row._id)));
    return true;
  }

  clear() {
    this.#anchor = "";
    this.set(new Set());
  }
}
