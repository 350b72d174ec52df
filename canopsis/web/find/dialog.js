/** Finds anything from any screen, with Ctrl-K or the button in the top bar. */
import { useDirectory } from "../base/directory.js";
import { html, useEffect, useId, useLayoutEffect, useState } from "../base/html.js";
import { follow } from "../base/route.js";
import { t } from "../base/text.js";
import { open } from "../ui/dialog.js";
import { State } from "../ui/format.js";
import { asSearchText } from "../ui/query.js";
import { SOURCES, searchDirectory, searchList, searchManual, searchScreens } from "./sources.js";

/** @typedef {import("../base/route.js").Screen} Screen */
/** @typedef {import("./sources.js").Group} Group */
/** @typedef {import("./sources.js").Result} Result */

const TYPING_PAUSE_MS = 200;

/** @param {{allowed: Screen[]}} props */
export function FindButton({ allowed }) {
  const start = () => open(t("Find anything"), (close) => html`<${Finder} allowed=${allowed} close=${close} />`);
  useLayoutEffect(() => {
    const onKey = (/** @type {KeyboardEvent} */ event) => {
      const hasModifier = (event.ctrlKey || event.metaKey) && !event.shiftKey && !event.altKey;
      if (!hasModifier || event.key.toLowerCase() !== "k") return;
      event.preventDefault();
      // Replacing an open form would lose what was typed into it.
      if (!document.querySelector("dialog[open]")) start();
    };
    addEventListener("keydown", onKey);
    return () => removeEventListener("keydown", onKey);
  }, []);
  return html`<button class="quiet find-button" aria-haspopup="dialog" aria-keyshortcuts="Control+K Meta+K" onClick=${start}>
    ${t("Find")} <kbd aria-hidden="true">${navigator.platform.startsWith("Mac") ? "⌘K" : "Ctrl K"}</kbd></button>`;
}

/**
 * Searches the API's lists and the manual. Each group appears when it arrives, so a slow one holds no other back.
 * @param {Screen[]} allowed @param {string} text @returns {(Group | null)[]} null while a group is loading
 */
function useRemoteGroups(allowed, text) {
  const [loaded, setLoaded] = useState(/** @type {Record<string, Group & {text: string}>} */ ({}));
  const screens = Object.keys(SOURCES).flatMap((name) => allowed.filter((screen) => screen.name === name));
  const searches = [
    ...screens.map((screen) => ({ title: screen.title, run: (/** @type {AbortSignal} */ signal) => searchList(screen, text, signal) })),
    { title: "Manual", run: () => searchManual(text) },
  ];
  useEffect(() => {
    if (!text) return undefined;
    const request = new AbortController();
    const store = (/** @type {Group} */ group) => {
      if (!request.signal.aborted) setLoaded((before) => ({ ...before, [group.title]: { ...group, text } }));
    };
    const timer = setTimeout(() => {
      for (const { title, run } of searches) {
        run(request.signal).then(
          (results) => store({ title, results }),
          (error) => store({ title, results: [], error: error.message }),
        );
      }
    }, TYPING_PAUSE_MS);
    return () => {
      clearTimeout(timer);
      request.abort();
    };
  }, [text]);
  return text ? searches.map(({ title }) => (loaded[title]?.text === text ? loaded[title] : null)) : [];
}

/** @param {Result} result */
const keyOf = ({ href, name }) => `${href} ${name}`;

/** @param {{allowed: Screen[], close: () => void}} props */
function Finder({ allowed, close }) {
  const id = useId();
  const directory = useDirectory();
  const [typed, setTyped] = useState("");
  const [chosenKey, setChosenKey] = useState("");
  const [isSubmitted, setSubmitted] = useState(false);
  const text = asSearchText(typed);
  const remote = useRemoteGroups(allowed, text);
  const people = text ? searchDirectory(directory, allowed, text) : [];
  const groups = [searchScreens(allowed, text), ...remote.slice(0, -1), ...people, ...remote.slice(-1)];
  const results = groups.flatMap((group) => group?.results ?? []);
  const active = Math.max(0, results.map(keyOf).indexOf(chosenKey));
  const getActiveOption = () => document.getElementById(`${id}-${active}`);

  // Enter may come before the results. It waits until no earlier group can still arrive.
  const isFirstKnown = groups.find((group) => !group || group.results.length > 0) !== null;
  useLayoutEffect(() => {
    if (!isSubmitted || !(chosenKey || isFirstKnown)) return;
    setSubmitted(false);
    getActiveOption()?.click();
  }, [isSubmitted, isFirstKnown]);
  useLayoutEffect(() => void getActiveOption()?.scrollIntoView({ block: "nearest" }), [active]);

  const onInput = (/** @type {any} */ event) => {
    setTyped(event.currentTarget.value);
    setChosenKey("");
    setSubmitted(false);
  };
  const onKey = (/** @type {KeyboardEvent} */ event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (event.isComposing || (!step && event.key !== "Enter")) return;
    event.preventDefault();
    if (!step) setSubmitted(true);
    else if (results.length) setChosenKey(keyOf(results[(active + step + results.length) % results.length]));
  };
  const option = (/** @type {Result} */ result) => {
    const index = results.indexOf(result);
    return html`<${ResultOption} id="${id}-${index}" result=${result} isActive=${index === active} close=${close} />`;
  };
  const section = (/** @type {Group | null} */ group) =>
    group?.results[0] &&
    html`<div key=${group.title} role="group" aria-label=${t(group.title)}><p aria-hidden="true">${t(group.title)}</p>${group.results.map(option)}</div>`;
  const count = results.length
    ? t("{count} result|{count} results", { count: results.length })
    : !groups.some((group) => group?.error) && t("Nothing matches. Change or clear the search.");
  return html`<div class="finder">
    <input role="combobox" autofocus autocomplete="off" autocapitalize="none" spellcheck=${false} enterkeyhint="go"
      aria-label=${t("Find anything")} placeholder=${t("A host, alarm, person, setting or topic")} aria-autocomplete="list" aria-controls=${id}
      aria-expanded=${results.length > 0} aria-activedescendant=${results.length ? `${id}-${active}` : undefined}
      value=${typed} onInput=${onInput} onKeyDown=${onKey} />
    <div id=${id} role="listbox" tabindex="-1" aria-label=${t("Results")} hidden=${!results.length}>${groups.map(section)}</div>
    ${groups.map((group) => group?.error && html`<p class="error" role="alert">${t(group.title)}: ${group.error}</p>`)}
    <small role="status">${text && (groups.includes(null) ? t("Loading…") : count)}</small>
  </div>`;
}

/** @param {{id: string, result: Result, isActive: boolean, close: () => void}} props */
function ResultOption({ id, result: { name, note, state, href, opensTab }, isActive, close }) {
  const visit = (/** @type {MouseEvent} */ event) => {
    if (!opensTab) follow(event);
    close();
  };
  return html`<a id=${id} role="option" tabindex="-1" aria-selected=${isActive} href=${href} target=${opensTab ? "_blank" : undefined} onClick=${visit}>
    ${state !== undefined && html`<${State} state=${state} short=${true} />`} <b>${name}</b> <small>${note}</small></a>`;
}
