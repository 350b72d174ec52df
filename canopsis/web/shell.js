/** The frame around every screen: navigation, connection badge and account menu. */
import { useUnhandledCount } from "./alarms/count.js";
import { address, call } from "./base/api.js";
import { awaitNames, directory, personName } from "./base/directory.js";
import { operation } from "./base/document.js";
import { html, useEffect, useLayoutEffect, useState } from "./base/html.js";
import { logOut, may, me } from "./base/me.js";
import { phoneLayout } from "./base/phone.js";
import { prefer, prefs, THEMES } from "./base/prefs.js";
import { follow, link, route, screens, show } from "./base/route.js";
import { useStore } from "./base/store.js";
import { languages, number, t } from "./base/text.js";
import { FindButton } from "./find/dialog.js";
import { askForPassword, PASSWORD } from "./people/password.js";
import { BottomBar, MainMenu, ScreenPicker, SectionMenu } from "./navigation.js";
import { syncThisDevice } from "./push/subscription.js";
import { SCREENS } from "./screens.js";
import { Dialog } from "./ui/dialog.js";
import { FailedReadsBanner } from "./ui/failed_reads.js";
import { useKeyboard } from "./ui/keys.js";
import { ManualLink } from "./ui/manual_link.js";
import { Menu } from "./ui/menu.js";
import { Loading } from "./ui/placeholder.js";
import { progress, SetupBanner } from "./ui/setup_progress.js";
import { complain, Toast } from "./ui/toast.js";

/** @typedef {import("./base/route.js").Screen} Screen */

screens.set(SCREENS);

const loadList = () => import("./lists/list.js").then((found) => found.List);

export function Shell() {
  const state = useStore(route);
  const isPhone = useStore(phoneLayout);
  useStore(directory);
  useKeyboard();
  const allowed = SCREENS.filter((each) => may(operation("GET", each.path)) && (!each.right || me.value?.rights.includes(each.right)));
  const open = allowed.filter(({ name }) => !allowed.some((other) => other.replaces?.includes(name)));
  const wanted = state.screen ?? "alarms";
  const shown = open.find(({ name, replaces }) => name === wanted || replaces?.includes(wanted)) ?? open[0];
  const View = useView(shown);
  const unhandled = useUnhandledCount();
  useLayoutEffect(() => {
    if (shown?.filter && Object.keys(state).join() === "screen") show({ ...state, ...shown.filter }, { replace: true });
  }, []);
  useLayoutEffect(() => void scrollTo(0, 0), [shown]);
  useEffect(() => {
    document.title = `${unhandled ? `(${number(unhandled)}) ` : ""}${t(shown?.title ?? "")} · Canopsis`;
  }, [shown, unhandled]);
  useLayoutEffect(() => {
    const stop = progress.watch(() => {
      stop();
      const isNewSite = progress.value && !progress.value.tool && !progress.value.rule && !progress.value.demo;
      if (isNewSite && !location.search && may(operation("POST", "/api/v1/notification-rules"))) show({ screen: "setup" }, { replace: true });
    });
    return stop;
  }, []);
  useLayoutEffect(() => {
    if (!open.some((each) => each.name === "my-paging")) return;
    syncThisDevice().catch(complain);
    showPhoneStartScreen().catch(complain);
  }, []);
  if (!shown) return html`<main class="empty"><p>${t("Your roles do not give access to any screen.")}</p><${Account} /></main>`;
  return html`
    ${!state.board && html`<header><div class="top"><a class="brand" aria-label="Canopsis" href=${link({})} onClick=${follow}><i class="logo"></i><span>Canopsis</span></a>
      <${isPhone ? ScreenPicker : MainMenu} allowed=${open} current=${shown} />${View?.Badge && html`<${View.Badge} />`}<${FindButton} allowed=${open} />${!isPhone && html`<${ManualLink} page=${shown.help} />`}<${Account} /></div>
      <${SetupBanner} screen=${shown.name} /></header>`}
    <div class="workspace">${!state.board && !isPhone && html`<${SectionMenu} allowed=${open} current=${shown} />`}
      <div class="view">${View ? html`<${View} key=${shown.name} screen=${shown} />` : html`<${Loading} />`}</div></div>
    ${!state.board && isPhone && html`<${BottomBar} allowed=${open} current=${shown} />`}
    <${FailedReadsBanner} /><${Dialog} /><${Toast} />`;
}

/** A phone starts on My paging. A user who cannot have a contact starts on their role's view, or else on the overview. */
async function showPhoneStartScreen() {
  if (location.search || !phoneLayout.value) return;
  const contact = await call("GET", "/api/v1/me/contact").catch(() => null);
  if (!contact) {
    const views = await import("./alarms/views.js");
    await views.load();
    if (views.first()) return;
  }
  if (!location.search) show({ screen: contact ? "my-paging" : "overview" }, { replace: true });
}

const LoadingFailed = () => html`<main class="empty"><p role="alert">${t("This screen could not be loaded.")}</p><button onClick=${() => location.reload()}>${t("Refresh")}</button></main>`;

/**
 * Returns the view of a screen once its code and the names of people and teams are loaded.
 * A view may have a `Badge` for the bar at the top. One with `awaitsNames` reads its data meanwhile, and waits for the names itself.
 * @param {Screen | undefined} screen
 */
function useView(screen) {
  const [views, setViews] = useState(/** @type {Record<string, any>} */ ({}));
  useLayoutEffect(() => {
    if (!screen || views[screen.name]) return;
    const names = awaitNames();
    (screen.load ?? loadList)().catch(() => LoadingFailed).then(async (/** @type {any} */ view) => {
      if (!view.awaitsNames) await names;
      setViews((before) => ({ ...before, [screen.name]: view }));
    });
  }, [screen]);
  return screen && views[screen.name];
}

function Account() {
  const who = useStore(me);
  const name = personName(who?.name);
  const { theme, language } = useStore(prefs);
  const speak = (/** @type {any} */ event) => {
    prefer({ language: event.currentTarget.value });
    location.reload();
  };
  return html`<${Menu} label=${html`<span class="who">${name}</span>`} name=${t("{name}: account", { name })} plain=${true}>
    <p class="roles">${who?.roles.join(", ")}</p>
    <label>${t("Theme")}<select value=${theme} onChange=${(/** @type {any} */ event) => prefer({ theme: event.currentTarget.value })}>
      ${THEMES.map((each) => html`<option value=${each.name}>${t(each.label)}</option>`)}</select></label>
    <label>${t("Language")}<select value=${language || document.documentElement.lang} onChange=${speak}>
      ${languages.map((each) => html`<option value=${each} lang=${each}>${new Intl.DisplayNames([each], { type: "language" }).of(each)}</option>`)}</select></label>
    <hr />
    ${may(operation("PUT", PASSWORD)) && html`<button onClick=${askForPassword}>${t("Change password")}</button>`}
    <button onClick=${() => logOut().catch(complain)}>${t("Log out")}</button>
    <button onClick=${() => logOut(true).catch(complain)}>${t("Log out everywhere")}</button>
    <hr /><a href=${address("/api/docs")}>${t("API documentation")}</a>
  <//>`;
}
