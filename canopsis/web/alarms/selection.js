/** The selected alarms and the keyboard cursor. */
import { Store } from "../base/store.js";
import { t } from "../base/text.js";
import { complain } from "../ui/toast.js";
import { isRow } from "./groups.js";

/** @typedef {import("./list.js").AlarmList} AlarmList */

/** @extends {Store<Set<string>>} */
export class Selection extends Store {
  /** @param {AlarmList} list */
  constructor(list) {
    super(new Set());
    this.list = list;
    this.at = "";
    this.anchor = "";
    list.watch(() => this.prune());
    this.watch(() => (this.value.size ? list.hold("selection", false) : list.release("selection")));
  }

  /** Lets go of alarms whose rows have left the list. */
  prune() {
    const kept = [...this.value].filter((id) => this.list.alarmsOf(id).length);
    if (kept.length < this.value.size) this.set(new Set(kept));
  }

  /** Returns the line of the row on which the keys work, -1 for none. */
  get place() {
    return this.list.lines.findIndex((line) => isRow(line) && line._id === this.at);
  }

  /**
   * Returns the id of the row some rows down, or up; empty where there is none.
   * @param {number} steps
   */
  beside(steps) {
    const rows = this.list.visible;
    const place = rows.findIndex((row) => row._id === this.at) + steps;
    return rows[Math.min(Math.max(place, 0), rows.length - 1)]?._id ?? "";
  }

  /** Returns what an action is for: what is chosen, else the row on which the keys work, unless that is hidden. */
  get rows() {
    const ids = this.value.size ? [...this.value] : this.place < 0 ? [] : [this.at];
    return ids.flatMap((id) => this.list.alarmsOf(id));
  }

  /** @param {string} id */
  go(id) {
    this.at = id;
    this.list.hold("cursor");
    this.changed();
  }

  /**
   * Chooses a row, or chooses it no more.
   * @param {string} id
   */
  toggle(id) {
    const chosen = new Set(this.value);
    if (!chosen.delete(id)) chosen.add(id);
    this.at = this.anchor = id;
    this.set(chosen);
  }

  /**
   * Chooses all rows from the one chosen last to this one.
   * @param {string} id
   */
  reach(id) {
    const rows = this.list.visible.map((row) => row._id);
    const [from, to] = [rows.indexOf(this.anchor || this.at || id), rows.indexOf(id)].sort((one, other) => one - other);
    this.at = id;
    this.add(rows.slice(Math.max(from ?? 0, 0), (to ?? 0) + 1));
  }

  /** @param {string[]} ids */
  add(ids) {
    this.set(new Set([...this.value, ...ids]));
  }

  /** Chooses all lines that the search finds, or none while they are not known. */
  all() {
    if (!this.list.whole) return complain(new Error(t("Alarms are still loading: try again in a moment.")));
    this.list.settle();
    return this.set(new Set(this.list.heads.map((row) => row._id)));
  }

  none() {
    this.set(new Set());
  }
}
