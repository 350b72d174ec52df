/** The reasons for which the rows of the alarm list must not move. */

/** How long rows stay still after the pointer or the cursor has moved in the list. */
const HOLD_MS = 60_000;

/** @typedef {"pointer" | "cursor" | "selection"} Reason */

export class Holds {
  /** @type {Map<Reason, number>} the timer that ends each hold */
  #timers = new Map();
  #onRelease;

  /** @param {() => void} onRelease */
  constructor(onRelease) {
    this.#onRelease = onRelease;
  }

  get isActive() {
    return this.#timers.size > 0;
  }

  /** Starts or renews a hold. That of a selection does not expire. @param {Reason} reason */
  add(reason) {
    clearTimeout(this.#timers.get(reason));
    this.#timers.set(reason, reason === "selection" ? 0 : setTimeout(() => this.release(reason), HOLD_MS));
  }

  /** @param {Reason} reason */
  release(reason) {
    clearTimeout(this.#timers.get(reason));
    if (this.#timers.delete(reason)) this.#onRelease();
  }
}
