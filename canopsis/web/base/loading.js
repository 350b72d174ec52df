/** Loads data for a component, keeps it current, and records the reads that fail. */
import { get, Problem } from "./api.js";
import { operation } from "./document.js";
import { useEffect, useState } from "./html.js";
import { may } from "./me.js";
import { Store } from "./store.js";
import { t } from "./text.js";

/** @typedef {import("./api.js").Answer & Record<string, any>} Page */
/** @typedef {{message: string, retry: () => unknown}} FailedRead */

/** How often the details of an item are read again. */
export const DETAILS_REFRESH_MS = 15_000;

/** The reads that the site could not serve. The shell reports them, so no part of a screen can be missing unnoticed. */
export const failedReads = new Store(/** @type {Map<unknown, FailedRead>} */ (new Map()));

/** @param {unknown} reader identifies the read @param {FailedRead | null} failure null once it has succeeded or is no longer needed */
function recordFailure(reader, failure) {
  if (failure) failedReads.value.set(reader, failure);
  else if (!failedReads.value.delete(reader)) return;
  failedReads.set(new Map(failedReads.value));
}

/** @param {Problem} problem @returns {boolean} whether the same request may succeed later */
const isTemporary = ({ status }) => [0, 401, 408, 429].includes(status) || status >= 500;

/**
 * Returns a module that is loaded on demand. Throws Problem.
 * @template T @param {Promise<T>} request the result of `import()` @returns {Promise<T>}
 */
export const loadModule = (request) =>
  request.catch((error) => {
    console.error(error);
    // Some browsers do not request a module again after a failure, until the page is reloaded.
    throw new Problem(0, { detail: t("A part of the console did not load. Try again, or reload the page.") });
  });

/** @param {string} path */
export const mayRead = (path) => may(operation("GET", path));

/**
 * Returns the latest result of `load`. The value is null until the first result for this subject has arrived.
 * After a temporary failure, `error` is set, the previous value stays, and the read is repeated. Other failures drop the value.
 * @template T
 * @param {((signal: AbortSignal) => Promise<T>) | false} load false if there is nothing to read
 * @param {unknown} subject what is read. The value for another subject is never returned.
 * @param {{intervalMs?: number, revision?: unknown}} [options]
 *   `intervalMs` repeats the read while the tab is visible. A new `revision` repeats it once.
 * @returns {{value: T | null, error: string, isLoading: boolean, reload: () => void}} `isLoading` is also true after `reload`
 */
export function useLoaded(load, subject, { intervalMs = 0, revision = null } = {}) {
  const key = JSON.stringify(subject);
  const [state, setState] = useState({ key, reloads: -1, value: /** @type {T | null} */ (null), error: "" });
  const [reloads, setReloads] = useState(0);
  const reload = () => setReloads((count) => count + 1);
  useEffect(() => {
    if (!load) return undefined;
    const request = new AbortController();
    const { signal } = request;
    let timer = 0;
    let isReading = false;
    const read = async () => {
      if (isReading) return;
      isReading = true;
      clearTimeout(timer);
      try {
        const value = await load(signal);
        if (signal.aborted) return;
        setState({ key, reloads, value, error: "" });
        recordFailure(request, null);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof Problem)) throw error;
        const { message } = error;
        const mayRecover = isTemporary(error);
        setState((before) => ({ key, reloads, value: mayRecover && before.key === key ? before.value : null, error: message }));
        recordFailure(request, mayRecover ? { message, retry: read } : null);
      }
      isReading = false;
      // The pause begins after the response, so that requests do not pile up on a slow site.
      if (intervalMs) timer = setTimeout(refresh, intervalMs);
    };
    const refresh = () => document.hidden || read();
    if (intervalMs) document.addEventListener("visibilitychange", refresh, { signal });
    read();
    return () => {
      clearTimeout(timer);
      request.abort();
      recordFailure(request, null);
    };
  }, [key, Boolean(load), intervalMs, revision, reloads]);
  if (state.key !== key) return { value: null, error: "", isLoading: true, reload };
  return { value: state.value, error: state.error, isLoading: state.reloads !== reloads, reload };
}

/**
 * Returns the latest response of a GET request, as `useLoaded` does. It stays null if the user may not read the path.
 * @param {string} path @param {import("./api.js").Query} [query]
 * @param {number} [intervalMs] repeat the request this often while the tab is visible
 * @param {string} [operationPath] the path as the API's reference has it, if `path` contains an id
 * @returns {{page: Page | null, error: string, reload: () => void}}
 */
export function usePage(path, query = {}, intervalMs = 0, operationPath = path) {
  // With another limit it is still the same list, so its rows stay until the new ones arrive.
  const { limit, ...filter } = query;
  const load = mayRead(operationPath) && ((/** @type {AbortSignal} */ signal) => get(path, query, signal));
  const { value, error, reload } = useLoaded(load, [path, filter], { intervalMs, revision: limit });
  return { page: value, error, reload };
}

/**
 * Returns the first 1,000 items of a list, or none if the user may not read it or the request fails.
 * It is for choices and labels, without which a screen still works.
 * @param {string} path @param {import("./api.js").Query} [query]
 * @param {() => unknown} [retry] what to repeat after a temporary failure
 * @returns {Promise<Record<string, any>[]>}
 */
export async function optionalItems(path, query = {}, retry = () => optionalItems(path, query)) {
  /** @type {FailedRead | null} */
  let failure = null;
  try {
    return mayRead(path) ? (await get(path, { limit: 1000, ...query })).data : [];
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    if (isTemporary(error)) failure = { message: error.message, retry };
    return [];
  } finally {
    recordFailure(path, failure);
  }
}
