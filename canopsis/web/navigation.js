/** The main menu, the menu of a section, and the link to the manual. */
import { address } from "./base/api.js";
import { html } from "./base/html.js";
import { follow, link, show } from "./base/route.js";
import { t } from "./base/text.js";
import { SECTIONS } from "./screens.js";

/** @typedef {import("./screens.js").Screen} Screen */
/** @typedef {{allowed: Screen[], current: Screen}} Props */

/** @param {Screen} screen */
const stateOf = (screen) => ({ screen: screen.name, ...screen.filter });

/** @param {Props} props */
export function MainMenu({ allowed, current }) {
  const links = SECTIONS.map(({ id, title }) => {
    const first = allowed.find((screen) => screen.section === id);
    const mark = id === current.section ? "page" : undefined;
    return first && html`<a href=${link(stateOf(first))} onClick=${follow} aria-current=${mark}>${t(title)}</a>`;
  });
  return html`<nav aria-label=${t("Main menu")}>${links}</nav>`;
}

/**
 * The screens of the current section: tabs, or a side panel if they have groups. A phone shows a drop-down list instead.
 * @param {Props} props
 */
export function SectionMenu({ allowed, current }) {
  const screens = allowed.filter((screen) => screen.section === current.section);
  if (screens.length < 2) return "";
  const groups = [...new Set(screens.map((screen) => screen.group ?? ""))];
  const inGroup = (/** @type {string} */ group) => screens.filter((screen) => (screen.group ?? "") === group);
  const anchor = (/** @type {Screen} */ screen) =>
    html`<a href=${link(stateOf(screen))} onClick=${follow} aria-current=${screen === current ? "page" : undefined}>${t(screen.title)}</a>`;
  const option = (/** @type {Screen} */ screen) => html`<option value=${screen.name}>${t(screen.title)}</option>`;
  const choose = (/** @type {any} */ event) => show(stateOf(screens[event.currentTarget.selectedIndex] ?? current));
  return html`<nav class="section-menu ${current.group ? "side" : "tabs"}" aria-label=${t("Screens of this section")}>
    <div>${groups.map((group) => html`${group && html`<p>${t(group)}</p>`}${inGroup(group).map(anchor)}`)}</div>
    <select aria-label=${t("Screen")} value=${current.name} onChange=${choose}>
      ${groups.map((group) => (group ? html`<optgroup label=${t(group)}>${inGroup(group).map(option)}</optgroup>` : inGroup(group).map(option)))}
    </select>
  </nav>`;
}

/** @param {{page: string, children?: any}} props `page` is such as `alarms.md#search` */
export const ManualLink = ({ page, children }) =>
  html`<a class="help" href=${address(`/console/manual/${page}`)} target="_blank" rel="noopener">${children ?? t("Help")}</a>`;
