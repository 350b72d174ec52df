/** The details of a window: when, what, who, its comments and its actions. */
import { address, get, post } from "../base/api.js";
import { inWords } from "../base/days.js";
import { personName } from "../base/directory.js";
import { operation, pathOfOne } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { change, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { brief, exact, t, title } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";
import { repeatInWords } from "../forms/schedule.js";
import { conditionsInWords } from "../rules/conditions.js";
import { RuleWarnings } from "../rules/warnings.js";
import { nameOf as entityName, shown } from "../ui/format.js";
import { complain } from "../ui/toast.js";
import { CALENDAR } from "./exchange.js";
import { placeOfWindow } from "./form.js";
import { askToDelete, askToEdit, findOccurrence } from "./occurrences.js";
import { nameOf } from "./periods.js";
import { previewOf, someOf, WINDOWS } from "./preview.js";

/** @typedef {import("./preview.js").Window} Window */

const FACTS = ["description", "requested_by", "author", "updated", "id"];

/** @param {Window} window */
export function stageOf({ enabled, active, next }) {
  if (enabled === false) return t("Turned off");
  return t(active ? "In progress" : next ? "Upcoming" : "Ended");
}

/** @param {Window} window @param {import("./occurrences.js").Occurrence} period */
function stageOfPeriod({ enabled }, { start, stop }) {
  const now = Date.now() / 1000;
  return stageOf({ enabled, active: start <= now && now < stop, next: now < stop });
}

/**
 * Returns the running or next period in words; without one, the first.
 * @param {Window} window
 */
export const periodOf = ({ next, start = 0, stop }) =>
  inWords(next ?? { start: new Date(start).getTime() / 1000, stop: stop ? Date.parse(stop) / 1000 : null });

/** @param {{id: string, done: () => void}} props `done` is told of each change */
export function Details({ id, done }) {
  const [found, setFound] = useState(/** @type {{window: Window, etag: string} | null} */ (null));
  const read = () => get(placeOfWindow(id)).then(({ data, etag }) => setFound({ window: data[0], etag }), complain);
  useEffect(() => void read(), [id]);
  const { occurrence: clicked } = useStore(route);
  const occurrence = found && findOccurrence(found.window, clicked);
  const changed = () => (done(), read());
  // The period that was clicked may have moved, or may belong to a new window.
  const edited = (/** @type {string} */ item) => (change({ item, occurrence: "" }, { replace: true }), changed());
  return html`<aside class="drawer window" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    ${found && html`<header><h2>${nameOf(found.window)}</h2><p>${clicked && occurrence ? html`<b>${stageOfPeriod(found.window, occurrence)}</b> ${inWords(occurrence)}` : html`<b>${stageOf(found.window)}</b> ${periodOf(found.window)}`}</p></header>
      ${found.window.unusable && html`<p class="error">${found.window.unusable}</p>`}
      <${RuleWarnings} rule=${found.window} />
      <${Buttons} window=${found.window} occurrence=${occurrence} changed=${changed} edited=${edited} deleted=${() => (change({ item: "", occurrence: "" }), done())} />
      <${Facts} window=${found.window} />
      <${Comments} comments=${found.window.comments ?? []} />
      ${found.window.next && html`<${Effect} key=${found.etag} window=${found.window} />`}`}
  </aside>`;
}

/** @param {{window: Window, occurrence: import("./occurrences.js").Occurrence | null, changed: () => void, edited: (id: string) => void, deleted: () => void}} props */
function Buttons({ window, occurrence, changed, edited, deleted }) {
  const [one, place, name] = [pathOfOne(WINDOWS), placeOfWindow(window.id), nameOf(window)];
  const commenting = operation("POST", `${one}/comments`);
  const comment = () => ask(t("Comment"), commenting?.body ?? {}, (given) => post(`${place}/comments`, given).then(changed), { button: t("Save") });
  const end = () => confirm(t(window.rrule ? "End this period of {name} now? Later ones stay." : "End {name} now?", { name }), () => post(`${place}/end`).then(changed));
  const remove = () => askToDelete(window, occurrence, deleted);
  return html`<div class="actions" role="group" aria-label=${t("Actions")}>
    ${window.active && may(operation("POST", `${one}/end`)) && html`<button onClick=${end}>${t("End now")}</button>`}
    ${may(operation("PUT", one)) && html`<button onClick=${() => askToEdit(window, occurrence, edited)}>${t("Edit")}</button>`}
    ${may(commenting) && html`<button onClick=${comment}>${t("Comment")}</button>`}
    ${may(operation("DELETE", one)) && html`<button class="quiet" onClick=${remove}>${t("Delete")}</button>`}
    ${may(operation("GET", CALENDAR)) && html`<a href=${address(CALENDAR, { id: window.id })} download="${window.id}.ics">${t("Export as iCalendar")}</a>`}
  </div>`;
}

/** @param {{window: Window}} props */
function Facts({ window }) {
  const { type = "maintenance", rrule, timezone = "UTC", pattern = {} } = window;
  const facts = [
    [t("Type"), t(type)],
    [title("excuses_downtime"), window.excuses_downtime === false && t("no")],
    [t("Repeat"), rrule && `${repeatInWords(rrule)}, ${timezone}`],
    ...["exceptions", "hosts", "entities", "business_services"].map((name) => [title(name), someOf((window[name] ?? []).map((/** @type {string} */ each) => (name === "entities" ? entityName(each) : each)))]),
    [t("Conditions"), Object.keys(pattern).length > 0 && conditionsInWords(pattern)],
    ...FACTS.map((name) => [title(name), shown(name, window[name])]),
  ];
  return html`<dl>${facts.filter(([, value]) => value).map(([name, value]) => html`<dt>${name}</dt><dd>${value}</dd>`)}</dl>`;
}

/** @param {{comments: {author: string, message: string, t: number}[]}} props */
function Comments({ comments }) {
  return comments.length > 0 && html`<h3>${t("Comments")}</h3>
    <ol class="steps">${[...comments].reverse().map((each) => html`<li><b>${personName(each.author)}</b><time title=${exact(each.t)}>${brief(each.t)}</time><p>${each.message}</p></li>`)}</ol>`;
}

/** @param {{window: Window}} props */
function Effect({ window }) {
  const [seen, setSeen] = useState(/** @type {any} */ (null));
  const names = Object.keys(operation("POST", WINDOWS)?.body?.properties ?? {});
  useEffect(() => void previewOf(Object.fromEntries(names.map((name) => [name, window[name]]))).then(setSeen, complain), []);
  return seen;
}
