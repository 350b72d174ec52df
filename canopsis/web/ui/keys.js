/** Keyboard shortcuts. Each can be disabled, and all are inactive while the user types. */
import { html, useEffect } from "../base/html.js";
import { prefer, prefs } from "../base/prefs.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { open } from "./dialog.js";
import { undo } from "./toast.js";

/** @typedef {{key: string, label: string, act: () => unknown}} Shortcut */

/** @type {Record<string, string>} */
const SIGNS = { ArrowDown: "j", ArrowUp: "k" };

/**
 * Those that every screen has.
 * @returns {Shortcut[]}
 */
const common = () => [
  { key: "/", label: t("Search"), act: () => /** @type {HTMLElement | null} */ (document.querySelector(".search input"))?.focus() },
  { key: "u", label: t("Undo"), act: undo },
];

/** @type {Set<() => Shortcut[]>} the shortcuts of what is on the screen */
const providers = new Set();

/**
 * Has keys work while a screen is shown; `?` shows them.
 * @param {() => Shortcut[]} own
 */
export function useKeys(own) {
  useEffect(() => {
    providers.add(own);
    return () => void providers.delete(own);
  }, []);
}

/** Listens to the keyboard. The shell calls it. */
export function useKeyboard() {
  useEffect(() => {
    const all = () => [...providers, common].flatMap((provide) => provide());
    const press = (/** @type {KeyboardEvent} */ event) => {
      const key = SIGNS[event.key] ?? event.key;
      if (isTaken(event) || prefs.value.keysOff.includes(key)) return;
      const act = key === "?" ? () => help(all()) : all().find((each) => each.key === key)?.act;
      if (!act) return;
      event.preventDefault();
      act();
    };
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);
}

/**
 * Whether a key is typed into something, or meant for it.
 * @param {KeyboardEvent} event
 */
function isTaken(event) {
  const target = /** @type {HTMLElement} */ (event.target);
  const presses = event.key === "Enter" && target.closest("button,a,summary");
  return event.ctrlKey || event.metaKey || event.altKey || presses || target.closest("input,textarea,select,dialog");
}

/** @param {Shortcut[]} known */
const help = (known) => open(t("Keyboard shortcuts"), () => html`<${Help} known=${known} />`);

/** @param {{known: Shortcut[]}} props */
function Help({ known }) {
  const { keysOff } = useStore(prefs);
  const press = (/** @type {string} */ key) => prefer({ keysOff: keysOff.includes(key) ? keysOff.filter((each) => each !== key) : [...keysOff, key] });
  return html`<p>${t("Untick a shortcut to disable it. Shortcuts are inactive while you type.")}</p>
    <ul class="keys">${known.map(({ key, label }) => html`<li><label><input type="checkbox" checked=${!keysOff.includes(key)} onChange=${() => press(key)} /> <kbd>${key}</kbd> ${label}</label></li>`)}</ul>`;
}
