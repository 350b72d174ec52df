/** What a list shows in place of its items. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { capitalised } from "./format.js";
import { ManualLink } from "./manual_link.js";

export const Loading = () => html`<p class="empty" aria-busy="true">${t("Loading…")}</p>`;

/**
 * Stands for data that has not arrived: it is either still loading, or its request has failed.
 * @param {{error: string}} props
 */
export const NotLoaded = ({ error }) =>
  error ? html`<p class="empty error" role="alert">${t("This could not be loaded.")} ${capitalised(error)}</p>` : html`<${Loading} />`;

/** @param {{help: string, children: any}} props `children` say what to do; `help` is a page of the manual */
export const Empty = ({ help, children }) => html`<p class="empty">${children} <${ManualLink} page=${help}>${t("See the manual")}<//></p>`;

export const NoMatch = () => html`<p class="empty">${t("Nothing matches. Change or clear the search.")}</p>`;
