/** The frame around every screen: navigation, connection badge and account menu. */
import { Badge } from "./alarms/badge.js";
import { address, call } from "./base/api.js";
import { operation } from "./base/document.js";
import { html, useEffect } from "./base/html.js";
import { logOut, may, me } from "./base/me.js";
import { prefer, prefs, THEMES } from "./base/prefs.js";
import { follow, link, route } from "./base/route.js";
import { useStore } from "./base/store.js";
import { languages, t } from "./base/text.js";
import { List } from "./lists/list.js";
import { SCREENS } from "./screens.js";
import { ask, Dialog } from "./ui/dialog.js";
import { Menu } from "./ui/menu.js";
import { complain, Toast } from "./ui/toast.js";

/** @typedef {import("./screens.js").Screen} Screen */

const PASSWORD = "/api/v1/me/password";

export function Shell() {
  const state = useStore(route);
  const open = SCREENS.filter((each) => may(operation("GET", each.path)));
  const shown = open.find((each) => each.name === (state.screen ?? "alarms")) ?? open[0];
  useEffect(() => {
    document.title = `${t(shown?.title ?? "")} · Canopsis`;
  }, [shown]);
  if (!shown) return html`<main class="empty"><p>${t("Your roles do not give access to any screen.")}</p><${Account} /></main>`;
  const View = shown.view ?? List;
  return html`
    ${!state.board && html`<header class="top"><a class="brand" aria-label="Canopsis" href=${link({})} onClick=${follow}><i class="logo"></i><span>Canopsis</span></a>
      <${Ways} open=${open} shown=${shown} />${shown.name === "alarms" && html`<${Badge} />`}<${Account} /></header>`}
    <${View} key=${shown.name} screen=${shown} />
    <${Dialog} /><${Toast} />`;
}

/** @param {{open: Screen[], shown: Screen}} props */
function Ways({ open, shown }) {
  const way = (/** @type {Screen} */ each) => html`<a href=${link({ screen: each.name, ...each.filter })} onClick=${follow} aria-current=${each === shown ? "page" : undefined}>${t(each.title)}</a>`;
  const groups = [...new Set(open.map((each) => each.group ?? ""))].filter(Boolean);
  return html`<nav aria-label=${t("Main menu")}>${open.filter((each) => !each.group).map(way)}
    ${groups.map((group) => html`<${Menu} key=${group} label=${shown.group === group ? html`<b>${t(group)}</b>` : t(group)}>${open.filter((each) => each.group === group).map(way)}<//>`)}</nav>`;
}

function Account() {
  const who = useStore(me);
  const { theme, language } = useStore(prefs);
  const password = operation("POST", PASSWORD) ?? operation("PUT", PASSWORD);
  const speak = (/** @type {any} */ event) => {
    prefer({ language: event.currentTarget.value });
    location.reload();
  };
  return html`<${Menu} label=${html`<span class="who">${who?.name}</span>`} name=${t("{name}: account", { name: who?.name })} plain=${true}>
    <p class="roles">${who?.roles.join(", ")}</p>
    <label>${t("Theme")}<select value=${theme} onChange=${(/** @type {any} */ event) => prefer({ theme: event.currentTarget.value })}>
      ${THEMES.map((each) => html`<option value=${each.name}>${t(each.label)}</option>`)}</select></label>
    <label>${t("Language")}<select value=${language || document.documentElement.lang} onChange=${speak}>
      ${languages.map((each) => html`<option value=${each} lang=${each}>${new Intl.DisplayNames([each], { type: "language" }).of(each)}</option>`)}</select></label>
    <hr />
    ${may(password) && html`<button onClick=${() => ask(t("Change password"), password?.body ?? {}, (given) => call(password?.method ?? "", PASSWORD, { body: given }), { button: t("Save") })}>${t("Change password")}</button>`}
    <button onClick=${() => logOut().catch(complain)}>${t("Log out")}</button>
    <button onClick=${() => logOut(true).catch(complain)}>${t("Log out everywhere")}</button>
    <hr /><a href=${address("/api/docs")}>${t("API documentation")}</a>
  <//>`;
}
