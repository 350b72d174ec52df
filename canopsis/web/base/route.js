/**
 * The address of the page is the state of the screen: a link, a reload and "back" show the same.
 *
 * `screen` names the screen, `item` what is open beside its list, `columns` those that it has, `dense` how high its rows
 * are, `by` what they are grouped by, `board` the wall board, `rotate` after how many seconds it shows the next view, `mode` and `day` what the calendar
 * shows, `occurrence` the period that was clicked there; every other name is a parameter of the list, as the API calls it.
 */
import { Store } from "./store.js";

const OWN = ["screen", "item", "columns", "dense", "by", "board", "rotate", "mode", "day", "occurrence"];

/** @typedef {Record<string, string>} State */

/** @typedef {{name: string, title: string, section: string, group?: string, path: string, help: string, create?: string, empty?: string, right?: string, replaces?: string[], columns?: string, load?: () => Promise<any>, form?: () => Promise<(schema: any) => any>, filter?: Record<string, string>}} Screen
 *   Screens of one `group` share a tab, or a heading under Settings;
 *   `filter` is what its list begins with; `help` is its page of the manual; `load` fetches its view, unless it is a plain list;
 *   `right` is needed besides that to read `path`; `create` is the title of the form for a new item; `empty` says what to do about an empty list;
 *   `replaces` names the screens whose links lead here, and which are offered only to users who may not open this one;
 *   `form` fetches the function that makes the schema of its form, unless the generic one will do
 */

/** The table of routes. The shell sets it, because `screens.js` imports the screens and they cannot import it in turn. */
export const screens = new Store(/** @type {Screen[]} */ ([]));

/** @param {string} path of a list in the API */
export const screenAt = (path) => screens.value.find((screen) => screen.path === path);

/** @returns {State} */
const read = () => Object.fromEntries(new URLSearchParams(location.search));

export const route = new Store(read());
addEventListener("popstate", () => route.set(read()));

/**
 * Returns the address of a state.
 * @param {State} state
 */
export function link(state) {
  const given = Object.entries(state).filter(([, value]) => value !== "");
  return `${location.pathname}?${new URLSearchParams(given)}`;
}

/**
 * Shows another state.
 * @param {State} state @param {{replace?: boolean}} how without a step of "back"
 */
export function show(state, { replace = false } = {}) {
  const given = Object.fromEntries(Object.entries(state).filter(([, value]) => value !== ""));
  history[replace ? "replaceState" : "pushState"](null, "", link(given));
  route.set(given);
}

/**
 * Changes a part of the state; an empty text takes a name away.
 * @param {State} changes @param {{replace?: boolean}} [how]
 */
export const change = (changes, how) => show({ ...route.value, ...changes }, how);

/**
 * Returns the parameters of the list.
 * @param {State} state @returns {State}
 */
export const filterOf = (state) => Object.fromEntries(Object.entries(state).filter(([name]) => !OWN.includes(name)));

/**
 * Shows the same screen with other parameters of its list.
 * @param {State} filter
 */
export function filterBy(filter) {
  const own = Object.entries(route.value).filter(([name]) => OWN.includes(name));
  show({ ...filter, ...Object.fromEntries(own) });
}

/**
 * Follows a link within the console without loading the page again.
 * @param {MouseEvent} event
 */
export function follow(event) {
  if (event.ctrlKey || event.metaKey || event.shiftKey || event.button !== 0) return;
  event.preventDefault();
  const anchor = /** @type {HTMLAnchorElement} */ (event.currentTarget);
  show(Object.fromEntries(new URL(anchor.href).searchParams));
}
