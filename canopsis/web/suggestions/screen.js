/** What the history of alarms suggests, each with its evidence and its replay. */
import { call } from "../base/api.js";
import { format } from "../base/days.js";
import { personName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change, route, screens } from "../base/route.js";
import { useStore } from "../base/store.js";
import { brief, number, t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { confirm } from "../forms/ask.js";
import { someOf } from "../maintenance/preview.js";
import { Replay, SUGGESTIONS } from "../rules/replay.js";
import { lasted } from "../ui/format.js";
import { ManualLink } from "../ui/manual_link.js";
import { complain, say } from "../ui/toast.js";

/** @typedef {Record<string, any>} Suggestion */

const REJECTION = `${SUGGESTIONS}/{suggestion_id}/rejection`;
const DAYS = ["30", "90", "365"];

/** @param {number} weekday Monday is 0 */
const weekdayName = (weekday) => format({ weekday: "long" }).format(new Date(2024, 0, 1 + weekday, 12));

/** @param {Suggestion} suggestion @returns {{title: string, observed: string}} */
function inWords({ kind, evidence }) {
  const { subject, times, out_of: total, weekdays } = evidence;
  const values = { subject, times, total, time: lasted(evidence.seconds), followers: someOf(evidence.followers) };
  if (kind === "delay") {
    return {
      title: t("Delay the alarms of {subject} by {time}", values),
      observed: t("It healed by itself within {time}, {times} times out of {total}.", values),
    };
  }
  if (kind === "window") {
    const when = { ...values, start: evidence.time_of_day, days: weekdays.map(weekdayName).join(", ") || t("every day") };
    return {
      title: t("Mute {subject} from {start} for {time}, {days}", when),
      observed: t("It failed at that time on {times} days out of {total}.", values),
    };
  }
  const grouping = evidence.same_host
    ? t("Group {followers} under {subject} on the same host", values)
    : t("Group {followers} under {subject}", values);
  return {
    title: kind === "parent" ? t("Make {subject} the parent of {followers}", values) : grouping,
    observed: t("That followed {subject} {times} times out of {total}, {time} later.", values),
  };
}

export function Suggestions() {
  const { days = "30" } = useStore(route);
  const [revision, setRevision] = useState(0);
  return html`<main class="things suggestions">
    <div class="tools"><h1>${t("Suggestions")}</h1>
      <select aria-label=${t("Period")} value=${days} onChange=${(/** @type {any} */ event) => change({ days: event.currentTarget.value })}>
        ${[...new Set([...DAYS, days])].map((each) => html`<option value=${each}>${t("Last {count} days", { count: each })}</option>`)}</select>
    </div>
    <${List} key=${`${days} ${revision}`} days=${days} changed=${() => setRevision(revision + 1)} />
  </main>`;
}

/** @param {{days: string, changed: () => void}} props */
function List({ days, changed }) {
  const { page, error } = usePage(SUGGESTIONS, { days, timezone: ownZone() });
  const found = page?.data[0];
  const card = (/** @type {Suggestion} */ each) => html`<${Card} key=${each.id} suggestion=${each} changed=${changed} />`;
  return html`<section class="list" tabindex="0" aria-label=${t("Suggestions")}>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    ${!found && !error && html`<p class="empty" aria-busy="true">${t("Reading the history…")}</p>`}
    ${
      found &&
      html`<p>${t("From {count} alarms since {time}. Nothing changes until you accept a suggestion.", { count: number(found.alarms), time: brief(found.since) })}</p>
      ${found.suggestions.map(card)}
      ${!found.suggestions.length && html`<p class="empty">${t("Nothing repeats often enough to suggest a rule.")} <${ManualLink} page="noise.md#suggestions">${t("See the manual")}<//></p>`}
      ${found.rejected.length > 0 && html`<details><summary>${t("Rejected")} (${found.rejected.length})</summary>${found.rejected.map(card)}</details>`}`
    }
  </section>`;
}

/** @param {Suggestion} suggestion */
const mayAccept = ({ requests: [{ method, path }] }) =>
  may(operation(method, method === "PATCH" ? "/api/v1/entities/{entity_id}" : `/api/v1${path}`));

/** @param {Suggestion} suggestion @returns {{title: string}} the screen that lists what it creates or changes */
const screenOf = ({ requests: [{ path }] }) => screens.value.filter((screen) => screen.path === `/api/v1/${path.split("/")[1]}`)[0];

/** @param {{suggestion: Suggestion, changed: () => void}} props */
function Card({ suggestion, changed }) {
  const { id, replay, requests, rejected } = suggestion;
  const { title, observed } = inWords(suggestion);
  const accept = async () => {
    for (const { method, path, body } of requests) await call(method, `/api/v1${path}`, { body });
    say({ text: t("Saved.") });
    changed();
  };
  const consequence = html`<p>${observed} ${t("This would have:")}</p><${Replay} replay=${replay} />
    <p>${t("It applies from now on. To change or undo it, open: {screen}.", { screen: t(screenOf(suggestion).title) })}</p>`;
  const method = rejected ? "DELETE" : "PUT";
  const toggle = () => call(method, `${SUGGESTIONS}/${id}/rejection`).then(changed, complain);
  return html`<article class="suggestion" aria-label=${title}>
    <h2>${title}</h2>
    <p>${observed} ${t("This would have:")}</p>
    <${Replay} replay=${replay} />
    <div class="actions">
      ${!rejected && mayAccept(suggestion) && html`<button class="main" onClick=${() => confirm(title, accept, { text: consequence })}>${t("Accept")}</button>`}
      ${may(operation(method, REJECTION)) && html`<button onClick=${toggle}>${rejected ? t("Suggest again") : t("Reject")}</button>`}
      ${rejected && html`<small>${personName(rejected.author)}, ${brief(rejected.at)}</small>`}
    </div>
  </article>`;
}
