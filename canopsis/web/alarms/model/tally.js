/** The snapshot of the alarm list that all counters count, so that they agree. */
import { Store } from "../../base/store.js";

/** @typedef {import("./alarm_set.js").Alarm} Alarm */

const MIN_INTERVAL_MS = 500;

/**
 * Its value is null until the list is complete.
 * @extends {Store<Alarm[] | null>}
 */
export class Tally extends Store {
  #timer = 0;
  #countedAt = 0;
  #list;

  /** @param {import("./alarm_list.js").AlarmList} list */
  constructor(list) {
    super(null);
    this.#list = list;
    list.watch(() => this.#schedule());
  }

  #schedule() {
    const { isComplete } = this.#list.loading;
    // The counts of the previous search must not wait for their turn to disappear.
    if (this.#timer && isComplete) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#count(), isComplete ? Math.max(0, this.#countedAt + MIN_INTERVAL_MS - Date.now()) : 0);
  }

  #count() {
    const { isComplete } = this.#list.loading;
    this.#timer = 0;
    this.#countedAt = isComplete ? Date.now() : 0;
    this.set(isComplete ? this.#list.alarms.current : null);
  }
}
