/** The alarms that a search has found, and how they differ from the rows on the screen. */

/**
 * An alarm of the list. With `isStandIn`, it is a line that the console has made for a cause that is not listed.
 * @typedef {import("./api_types.js").ListedAlarm & {isStandIn?: boolean}} Alarm
 */
/**
 * An alarm as the views read it, by the names of columns and filters. Its optional fields are not checked.
 * @typedef {{[Field in keyof Alarm]: undefined extends Alarm[Field] ? any : Alarm[Field]} & Record<string, any>} Row
 */

export class AlarmSet {
  /** @type {Map<string, Alarm>} the latest version of each alarm that matches the search or has a row */
  byId = new Map();
  /** @type {Set<string>} the alarms that match the search, and have no row yet */
  newIds = new Set();
  /** @type {Set<string>} the alarms that still have a row, but no longer match the search */
  goneIds = new Set();

  /** The alarms that match the search, with or without a row. */
  get current() {
    return [...this.byId.values()].filter((alarm) => !this.goneIds.has(alarm._id));
  }

  get differsFromRows() {
    return this.newIds.size + this.goneIds.size > 0;
  }

  /** Stores an alarm, unless a later revision is known. Returns whether it was stored. @param {Alarm} alarm */
  put(alarm) {
    const previous = this.byId.get(alarm._id);
    if (previous && (previous.rev ?? 0) > (alarm.rev ?? 0)) return false;
    if (!previous) this.newIds.add(alarm._id);
    this.byId.set(alarm._id, alarm);
    this.goneIds.delete(alarm._id);
    return true;
  }

  /** Records that an alarm no longer matches the search. @param {string} id */
  remove(id) {
    if (this.newIds.delete(id)) this.byId.delete(id);
    else if (this.byId.has(id)) this.goneIds.add(id);
  }

  /** Records that exactly the current alarms have a row. */
  markShown() {
    for (const id of this.goneIds) this.byId.delete(id);
    this.goneIds.clear();
    this.newIds.clear();
  }
}
