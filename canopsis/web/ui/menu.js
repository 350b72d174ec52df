/** A drop-down menu. */
import { html, useEffect, useRef } from "../base/html.js";

/** @param {{label: any, name?: string, children?: any, plain?: boolean}} props `name` is said where the label is a sign; `plain` holds no menu items */
export function Menu({ label, name, children, plain = false }) {
  const box = useRef(/** @type {any} */ (null));
  useEffect(() => {
    const outside = (/** @type {Event} */ event) => {
      if (!box.current.contains(event.target)) box.current.open = false;
    };
    addEventListener("pointerdown", outside);
    addEventListener("focusin", outside);
    return () => {
      removeEventListener("pointerdown", outside);
      removeEventListener("focusin", outside);
    };
  }, []);
  const press = (/** @type {MouseEvent} */ event) => {
    if (!plain && /** @type {HTMLElement} */ (event.target).closest("a,button")) box.current.open = false;
  };
  const leave = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Escape") return;
    event.stopPropagation();
    box.current.open = false;
    box.current.firstElementChild.focus();
  };
  return html`<details class="menu" ref=${box} onKeyDown=${leave}><summary aria-label=${name}>${label}</summary><div class="items" onClick=${press}>${children}</div></details>`;
}
