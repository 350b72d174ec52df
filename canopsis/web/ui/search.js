/** The search field. */
import { html, useId, useLayoutEffect, useRef, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { fromClipboard, read, suggestions, write } from "./query.js";

/** @typedef {import("../base/document.js").Parameter} Parameter */

/**
 * @param {{parameters: Parameter[], filter: Record<string, string>, change: (filter: Record<string, string>) => void,
 *   seen?: (name: string) => string[]}} props
 */
export function Search({ parameters, filter, change, seen = () => [] }) {
  const asked = write(filter, parameters);
  const [text, setText] = useState(asked);
  const [at, setAt] = useState(-1);
  const [open, setOpen] = useState(false);
  const [isExpanded, setExpanded] = useState(false);
  const field = useRef(/** @type {any} */ (null));
  const id = useId();
  // An effect that waits for the paint would wipe what is typed meanwhile.
  useLayoutEffect(() => setText(asked), [asked]);

  const found = open ? suggestions(text, parameters, seen) : [];
  const go = (/** @type {string} */ wanted) => {
    setOpen(false);
    change(read(wanted, parameters));
  };
  const take = (/** @type {number} */ place) => {
    setText(found[place]?.text ?? text);
    setAt(-1);
    field.current.focus();
  };
  /** @type {Record<string, () => void>} */
  const keys = {
    ArrowDown: () => (setOpen(true), setAt(Math.min(at + 1, found.length - 1))),
    ArrowUp: () => setAt(Math.max(at - 1, -1)),
    Enter: () => (at >= 0 ? take(at) : (go(text), field.current.blur())),
    Escape: () => (setText(asked), setOpen(false), field.current.blur()),
  };
  if (at >= 0) keys.Tab = () => take(at);
  const press = (/** @type {KeyboardEvent} */ event) => {
    const act = keys[event.key];
    if (!act) return;
    event.preventDefault();
    act();
  };
  const paste = (/** @type {ClipboardEvent} */ event) => {
    const copied = event.clipboardData?.getData("text") ?? "";
    const wanted = fromClipboard(copied, parameters);
    if (wanted === copied) return;
    event.preventDefault();
    const input = field.current;
    input.setRangeText(wanted.replace(/\s+/g, " "), input.selectionStart, input.selectionEnd, "end");
    setText(input.value);
  };
  // Only a phone shows this button. Its style sheet hides the search and the other filters until the button is expanded.
  const filterCount = Object.values(filter).filter(Boolean).length;
  return html`<button class="filter-toggle" aria-expanded=${isExpanded} onClick=${() => setExpanded(!isExpanded)}>
    ${t("Filters")}${filterCount > 0 && html` <b class="tag">${filterCount}</b>`}</button>
  <div class="search" role="search">
    <input ref=${field} type="search" role="combobox" aria-label=${t("Search")} aria-autocomplete="list" aria-expanded=${found.length > 0}
      aria-controls=${id} aria-activedescendant=${at >= 0 ? `${id}-${at}` : undefined} placeholder=${t("Search: words, or name:value")}
      autocomplete="off" spellcheck="false" value=${text} onKeyDown=${press} onPaste=${paste} onFocus=${() => setOpen(true)} onBlur=${() => setOpen(false)}
      onInput=${(/** @type {any} */ event) => (setText(event.currentTarget.value), setAt(-1), setOpen(true))} />
    <kbd aria-hidden="true">/</kbd>
    <ul id=${id} role="listbox" aria-label=${t("Suggestions")} hidden=${!found.length}>
      ${found.map((each, place) => html`<li id="${id}-${place}" role="option" aria-selected=${place === at} class=${place === at ? "at" : ""}
        onMouseDown=${(/** @type {Event} */ event) => (event.preventDefault(), take(place))}><b>${each.label}</b> <span>${each.about}</span></li>`)}
    </ul>
  </div>`;
}
