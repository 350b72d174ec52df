/** Modal dialogs. */
import { html, useEffect, useLayoutEffect, useRef, useState } from "../base/html.js";
import { me } from "../base/me.js";
import { Store, useStore } from "../base/store.js";
import { t } from "../base/text.js";

/** @typedef {{title: string, body: (close: () => void) => any, user?: string}} Asked */

/** @type {Store<Asked | null>} */
const asked = new Store(/** @type {Asked | null} */ (null));

/**
 * Opens a dialog.
 * @param {string} title @param {(close: () => void) => any} body
 */
export const open = (title, body) => asked.set({ title, body, user: me.value?.name });
const close = () => asked.set(null);

export function Dialog() {
  const what = useStore(asked);
  // A dialog reopens after its session has expired, but not for another user.
  return what && what.user === me.value?.name && html`<${Opened} key=${what.title} ...${what} />`;
}

/** @param {Asked} props */
function Opened({ title, body }) {
  const node = useRef(/** @type {any} */ (null));
  const [before] = useState(() => document.activeElement);
  // Keys that are typed before the dialog has the focus would act as shortcuts.
  useLayoutEffect(() => node.current.showModal(), []);
  useEffect(() => {
    return () => /** @type {HTMLElement | null} */ (before)?.focus?.();
  }, []);
  return html`<dialog ref=${node} onClose=${close} aria-label=${title}>
    <header><h2>${title}</h2><button class="quiet" aria-label=${t("Close")} onClick=${close}>✕</button></header>
    ${body(close)}
  </dialog>`;
}
