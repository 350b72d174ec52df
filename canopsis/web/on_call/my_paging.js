/** My paging: a user's pages and shifts, and how they are reached. It is the first screen on a phone. */
import { finishedActions } from "../alarms/actions.js";
import { PROBLEMS } from "../alarms/count.js";
import { get, getOne } from "../base/api.js";
import { format, inWords } from "../base/days.js";
import { html, useEffect, useState } from "../base/html.js";
import { mayRead, usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { AcknowledgeButton, ProblemsCard } from "../overview/cards.js";
import { Devices } from "../push/devices.js";
import { DEVICES } from "../push/subscription.js";
import { SlackAccount } from "../slack/account.js";
import { Moment, State } from "../ui/format.js";
import { Loading } from "../ui/placeholder.js";
import { ensurePushChannel, Ladder, OWN_CONTACT } from "./ladder.js";
import { Absences, AwayButton, HandOverButton, Reminders } from "./own_shifts.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {{rota: string, rota_name: string, place: number, start: number, stop: number | null, is_running: boolean}} Shift */
/** @typedef {{own: import("./ladder.js").OwnContact, shifts: Shift[], devices: Item[] | null}} Paging */

const PAGES = "/api/v1/me/pages";
const PAGES_REFRESH_MS = 3000;
const REFRESH_MS = 60_000;
const PROBLEMS_REFRESH_MS = 5000;
const FIRST_PAGES = 5;
const MAX_PROBLEMS = 3;

const listIfServed = async (/** @type {string} */ path) => (mayRead(path) ? (await get(path)).data : null);

/** @param {import("../base/api.js").Problem} problem */
function explain({ status }) {
  if (status === 409) return t("You cannot be paged yet. Ask an admin to add your mail address.");
  return status === 403 ? t("You are not allowed to do this.") : t("The site is unavailable. Try again.");
}

export function MyPaging() {
  const [paging, setPaging] = useState(/** @type {Paging | null} */ (null));
  const [error, setError] = useState("");
  const reload = () =>
    Promise.all([getOne(OWN_CONTACT), listIfServed("/api/v1/me/shifts"), listIfServed(DEVICES)]).then(
      ([own, shifts, devices]) => {
        setPaging({ own, shifts, devices });
        setError("");
      },
      (problem) => setError(explain(problem)),
    );
  useEffect(() => {
    const refresh = () => document.hidden || reload();
    const timer = setInterval(refresh, REFRESH_MS);
    document.addEventListener("visibilitychange", refresh);
    reload();
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", refresh);
    };
  }, []);
  return html`<main class="overview my-paging" tabindex="0"><div class="tools"><h1>${t("My paging")}</h1></div>
    ${error && html`<p class=${paging ? "stale" : "empty"} role="alert">${error}</p>`}
    ${!paging && !error && html`<${Loading} />`}
    ${paging && html`<${Cards} ...${paging} reload=${reload} />`}
  </main>`;
}

/** @param {Paging & {reload: () => Promise<void>}} props */
function Cards({ own, shifts, devices, reload }) {
  // On a phone the settings are below the pages and problems, whose arrival would move a button during a tap.
  const [arePagesLoaded, setPagesLoaded] = useState(false);
  const running = shifts.filter((shift) => shift.is_running);
  const coming = shifts.filter((shift) => !shift.is_running);
  return html`<div class="cards"><div>
      <${Pages} onLoaded=${() => setPagesLoaded(true)} />
      <${Shifts} title=${t("My shift")} shifts=${running} contact=${own.contact.id} reload=${reload} empty=${t("You are not on call.")} />
    </div><div hidden=${!arePagesLoaded}>
      <${Ladder} own=${own} hasDevice=${Boolean(devices?.length)} reload=${reload} />
      ${devices && html`<${Devices} devices=${devices} onAdded=${() => ensurePushChannel(own)} reload=${reload} />`}
      <${SlackAccount} onChange=${reload} />
      <${Shifts} title=${t("My next shifts")} shifts=${coming} contact=${own.contact.id} reload=${reload} empty=${t("No shift begins in the next 60 days.")}>
        <${Absences} contact=${own.contact.id} revision=${shifts} done=${reload} />
        <footer><${AwayButton} done=${reload} /><${Reminders} contact=${own.contact} done=${reload} /></footer><//>
    </div></div>`;
}

/** @param {{onLoaded: () => void}} props */
function Pages({ onLoaded }) {
  const { page, error, reload } = usePage(PAGES, {}, PAGES_REFRESH_MS);
  useEffect(() => {
    if (page?.data.length || error || !mayRead(PAGES)) onLoaded();
  }, [page, error]);
  useEffect(() => finishedActions.watch(reload), []);
  const [limit, setLimit] = useState(FIRST_PAGES);
  const pages = page?.data ?? [];
  return html`<section class="card" aria-label=${t("My pages")}><h2>${t("My pages")}</h2>
    ${error && html`<p class="error" role="alert">${t("Your pages could not be loaded. Trying again…")}</p>`}
    ${!page && !error && html`<${Loading} />`}
    ${page && !error && !pages.length && html`<p class="empty">${t("No open alarm has paged you.")}</p>`}
    <ul>${pages.slice(0, limit).map(pageRow)}</ul>
    ${pages.length > limit && html`<button class="more" onClick=${() => setLimit(Infinity)}>${t("{count} more", { count: pages.length - limit })}</button>`}
  </section>
  ${page && !pages.length && html`<${OtherProblems} onLoaded=${onLoaded} />`}`;
}

/** @param {{onLoaded: () => void}} props */
function OtherProblems({ onLoaded }) {
  const { page, error, reload } = usePage(PROBLEMS, { limit: MAX_PROBLEMS }, PROBLEMS_REFRESH_MS);
  useEffect(() => {
    if (page || error || !mayRead(PROBLEMS)) onLoaded();
  }, [page, error]);
  useEffect(() => finishedActions.watch(reload), []);
  return page?.total ? html`<${ProblemsCard} page=${page} />` : null;
}

/** @param {Item} page */
function pageRow(page) {
  const { alarm_id: id, name, state, output, created, is_handled: isHandled } = page;
  return html`<li key=${id} class="problem"><${State} state=${state} />
    <div><a href=${link({ item: id })} onClick=${follow}>${name}</a><p>${output}</p></div><small><${Moment} at=${created} /></small>
    ${isHandled ? html`<span class="tag">${t("Handled")}</span>` : html`<${AcknowledgeButton} problem=${page} />`}</li>`;
}

/** @param {{title: string, shifts: Shift[], empty: string, contact: string, reload: () => void, children?: any}} props */
function Shifts({ title, shifts, empty, contact, reload, children }) {
  const row = (/** @type {Shift} */ shift) =>
    html`<li><div><a href=${link({ screen: "on-call", item: shift.rota })} onClick=${follow}>${shift.rota_name}</a><p>${periodInWords(shift)}</p></div>
      <small>${[t("Shadow"), t("First on call"), t("Second on call")][shift.place]}</small>
      <${HandOverButton} shift=${shift} contact=${contact} done=${reload} /></li>`;
  return html`<section class="card" aria-label=${title}><h2>${title}</h2>
    ${shifts.length ? html`<ul>${shifts.map(row)}</ul>` : html`<p class="empty">${empty}</p>`}${children}</section>`;
}

/** @param {Shift} shift */
function periodInWords(shift) {
  if (!shift.is_running && shift.stop) return inWords(shift);
  const times = format({ weekday: "short", day: "numeric", month: "short", hour: "2-digit", minute: "2-digit" });
  // A later shift has no stop if that lies beyond the listed weeks.
  if (!shift.is_running) return t("from {time}", { time: times.format(shift.start * 1000) });
  return shift.stop ? t("until {time}", { time: times.format(shift.stop * 1000) }) : t("with no end");
}
