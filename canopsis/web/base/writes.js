/**
 * Makes every write safe to repeat.
 *
 * A write that equals a running one shares its response. If the outcome of a write is unknown, the next equal one is a
 * retry: it gets the same `Idempotency-Key`, so the server applies it only once.
 */
import { readFromTab, storeInTab } from "./tab_storage.js";

/** @typedef {{key: string, isRetry: boolean}} Attempt */

/** After this long, an equal request is a new one. Otherwise a second page to the same person could be swallowed. */
export const RETRY_PERIOD_MS = 10 * 60_000;

const UNCONFIRMED = "unconfirmed writes";

/** @type {Map<string, Promise<any>>} */
const running = new Map();

let startedCount = 0;

export const countStartedWrites = () => startedCount;

/** `crypto.randomUUID` is missing on a site without TLS. */
const makeKey = () => Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** Returns a short hash (FNV-1a), so that no request body is stored. @param {string} text */
function hash(text) {
  let value = 0x811c9dc5;
  for (let index = 0; index < text.length; index++) value = Math.imul(value ^ text.charCodeAt(index), 0x01000193);
  return value >>> 0;
}

/** @typedef {{path: string, digest: number, key: string, sentAt: number}} UnconfirmedWrite */

/** @returns {UnconfirmedWrite[]} */
const readUnconfirmed = () =>
  (readFromTab(UNCONFIRMED) ?? []).filter((/** @type {UnconfirmedWrite} */ write) => Date.now() - write.sentAt < RETRY_PERIOD_MS);

/** @param {(write: UnconfirmedWrite) => boolean} isObsolete @param {UnconfirmedWrite[]} [added] */
function updateUnconfirmed(isObsolete, added = []) {
  const writes = [...readUnconfirmed().filter((write) => !isObsolete(write)), ...added];
  storeInTab(UNCONFIRMED, writes.length ? writes : null);
}

/** Returns whether the server rejected a request, and so has certainly not applied it. @param {any} error */
const isRejection = (error) => error.status >= 400 && error.status < 500 && !(error.status === 409 && error.field === "Idempotency-Key");

/**
 * Sends a write, unless an equal one is running.
 * @template T
 * @param {string} path @param {string} content all else that tells it from another request
 * @param {(attempt: Attempt) => Promise<T>} send @returns {Promise<T>}
 */
export function writeOnce(path, content, send) {
  const request = `${path} ${content}`;
  const response = running.get(request) ?? sendAndRecord(path, hash(request), send).finally(() => running.delete(request));
  running.set(request, response);
  startedCount += 1;
  return response;
}

/** @template T @param {string} path @param {number} digest @param {(attempt: Attempt) => Promise<T>} send */
async function sendAndRecord(path, digest, send) {
  const earlier = readUnconfirmed().find((write) => write.digest === digest);
  const key = earlier?.key ?? makeKey();
  const isThisWrite = (/** @type {UnconfirmedWrite} */ write) => write.key === key;
  // It is recorded first, because the user may reload the page while they wait.
  updateUnconfirmed(isThisWrite, [{ path, digest, key, sentAt: Date.now() }]);
  const earlierKeys = readUnconfirmed().flatMap((write) => (write.path === path ? write.key : []));
  try {
    const response = await send({ key, isRetry: Boolean(earlier) });
    // This write may have undone an earlier one on the same path, which must then be able to run again.
    updateUnconfirmed((write) => earlierKeys.includes(write.key));
    return response;
  } catch (error) {
    // A rejected retry, as after the end of a session, says nothing about the first attempt.
    if (isRejection(error) && !earlier) updateUnconfirmed(isThisWrite);
    throw error;
  }
}
