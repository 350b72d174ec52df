/** Values that last as long as the browser's tab: across screens, reloads and logins. */

const PREFIX = "canopsis ";

/** @type {Map<string, string>} stands in if the browser's storage is disabled or full */
const fallback = new Map();

/** @param {string} key @returns {any} null if there is no such value */
export function readFromTab(key) {
  try {
    return JSON.parse(fallback.get(key) ?? sessionStorage.getItem(PREFIX + key) ?? "null");
  } catch {
    return null;
  }
}

/** @param {string} key @param {unknown} value null removes it */
export function storeInTab(key, value) {
  fallback.delete(key);
  try {
    sessionStorage.removeItem(PREFIX + key);
    if (value !== null) sessionStorage.setItem(PREFIX + key, JSON.stringify(value));
  } catch {
    if (value !== null) fallback.set(key, JSON.stringify(value));
  }
}

export function clearTab() {
  fallback.clear();
  try {
    for (const key of Object.keys(sessionStorage)) if (key.startsWith(PREFIX)) sessionStorage.removeItem(key);
  } catch {
    // The storage is disabled, so it has nothing to clear.
  }
}
