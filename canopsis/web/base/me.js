/** The current user and their rights. */
import { getOne, post } from "./api.js";
import { loadDocument } from "./document.js";
import { Store } from "./store.js";
import { clearTab } from "./tab_storage.js";

/** @typedef {{name: string, roles: string[], rights: string[], bounded: string[], via: string, site_timezone: string}} Me */

/** @type {Store<Me | null>} */
export const me = new Store(/** @type {Me | null} */ (null));

/** Takes up the session that the browser has. Throws Problem. */
export async function enter() {
  const [found] = await Promise.all([getOne("/api/v1/me"), loadDocument()]);
  me.set(found);
}

/**
 * Begins a session. Throws Problem.
 * @param {string} username @param {string} password
 */
export async function logIn(username, password) {
  await post("/api/v1/login", { username, password });
  await enter();
}

/** @param {boolean} everywhere in every browser */
export async function logOut(everywhere = false) {
  await post(`/api/v1/logout${everywhere ? "?everywhere=true" : ""}`);
  clearTab();
  me.set(null);
}

/**
 * Tells whether the person may do it: what they may not is not offered.
 * @param {import("./document.js").Operation | undefined} operation
 */
export function may(operation) {
  if (!operation || !me.value) return false;
  const { right, isBounded } = operation;
  return !right || (me.value.rights.includes(right) && (isBounded || !me.value.bounded.includes(right)));
}
