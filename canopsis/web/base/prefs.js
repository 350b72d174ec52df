/** User preferences, stored in the browser. */
import { Store } from "./store.js";

const KEY = "canopsis";
const THEMES = [
  { name: "auto", label: "System default" },
  { name: "light", label: "Light" },
  { name: "dark", label: "Dark" },
  { name: "contrast", label: "High contrast" },
  { name: "safe", label: "Colour-blind friendly" },
];

/**
 * @typedef {{id: string, title: string, query: Record<string, string>, layout?: Record<string, string>, shared?: boolean,
 *   start?: string[], owner?: string}} View
 */
/**
 * @typedef {object} Prefs
 * @property {string} theme one of `THEMES`; `safe` tells states apart without red and green
 * @property {string} language empty for that of the browser
 * @property {boolean} dense
 * @property {boolean} follow show new alarms at once
 * @property {boolean} facets show the counts beside the alarms
 * @property {Record<string, string>} alerts how new alarms are told, `notice` or `sound`, by what the list asks for
 * @property {string[]} keysOff keys that do nothing
 * @property {string[]} skippedSteps of the set-up checklist
 * @property {View[]} views where the site keeps none
 */

/** @returns {Prefs} */
function read() {
  /** @type {Prefs} */
  const before = { theme: "auto", language: "", dense: false, follow: false, facets: true, alerts: {}, keysOff: [], skippedSteps: [], views: [] };
  try {
    return { ...before, ...JSON.parse(localStorage.getItem(KEY) ?? "{}") };
  } catch {
    return before;
  }
}

export { THEMES };
export const prefs = new Store(read());

/** @param {Partial<Prefs>} changes */
export function prefer(changes) {
  prefs.set({ ...prefs.value, ...changes });
  localStorage.setItem(KEY, JSON.stringify(prefs.value));
  applyTheme();
}

const night = matchMedia("(prefers-color-scheme: dark)");
night.addEventListener("change", applyTheme);

export function applyTheme() {
  const { theme } = prefs.value;
  document.documentElement.dataset.theme = theme === "auto" ? (night.matches ? "dark" : "light") : theme;
}
