/** An observable value. */
import { useEffect, useState } from "./html.js";

/** @template T */
export class Store {
  /** @param {T} value */
  constructor(value) {
    this.value = value;
    /** @type {Set<() => void>} */
    this.watchers = new Set();
  }

  /** @param {T} value */
  set(value) {
    this.value = value;
    this.changed();
  }

  /** Tells all who watch. */
  changed() {
    for (const watcher of [...this.watchers]) watcher();
  }

  /** @param {() => void} watcher @returns {() => void} what ends it */
  watch(watcher) {
    this.watchers.add(watcher);
    return () => void this.watchers.delete(watcher);
  }
}

/**
 * Returns the value of a store; the part that asks is drawn again when it changes.
 * @template T @param {Store<T>} store @returns {T}
 */
export function useStore(store) {
  const [, draw] = useState(0);
  const { value } = store;
  useEffect(() => {
    const again = () => draw((count) => count + 1);
    // It may have changed before this watched.
    if (store.value !== value) again();
    return store.watch(again);
  }, [store]);
  return value;
}
