/** The problems whose pages differ in a replay. Each opens to show its pages before and with the draft. */
import { html, useEffect, useRef, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { link } from "../base/route.js";
import { brief, number, t } from "../base/text.js";
import { lasted } from "../ui/format.js";

/** @typedef {{t: number, name: string, rule: string}} Page */
/**
 * @typedef {{alarm_id: string, entity_id: string, name: string, opened: number, difference: string, held_by: string,
 *   held_detail: string, before: Page[], after: Page[], pages_before: number, pages_after: number}} ReplayProblem
 */

export const REPLAYS = "/api/v1/replays";

const FIRST_SHOWN = 10;
const MAX_SHOWN = 1000;

/** @param {{id: string, total: number, recipient: {id: string, name: string} | null, showAll: () => void}} props */
export function ReplayProblems({ id, total, recipient, showAll }) {
  const [limit, setLimit] = useState(FIRST_SHOWN);
  const query = { limit, recipient: recipient?.id ?? "" };
  const { page, error } = usePage(`${REPLAYS}/${id}/problems`, query, 0, `${REPLAYS}/{replay_id}/problems`);
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    if (recipient) heading.current?.focus();
  }, []);
  /** @type {ReplayProblem[]} */
  const problems = page?.data ?? [];
  const hasMore = page?.next !== undefined && limit < MAX_SHOWN;
  const title = recipient ? t("Problems that differ for {name}", { name: recipient.name }) : t("Problems that differ");
  return html`<h4 ref=${heading} tabindex="-1">${title}</h4>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="problems">${problems.map((problem) => html`<${Details} problem=${problem} />`)}</div>
    <div class="actions">
      ${page && problems.length < total && html`<small>${t("The first {shown} of {total}.", { shown: number(problems.length), total: number(total) })}</small>`}
      ${hasMore && html`<button type="button" onClick=${() => setLimit(limit * 10)}>${t("Show more problems")}</button>`}
      ${recipient && html`<button type="button" onClick=${showAll}>${t("Show everybody's")}</button>`}
    </div>`;
}

/** @param {{problem: ReplayProblem}} props */
function Details({ problem }) {
  const { alarm_id: item, entity_id: entity, opened } = problem;
  const hold = describeHold(problem);
  // A new tab, so that the draft is not lost.
  const target = link({ entity_id: entity, show: "all", item });
  return html`<details>
    <summary><b>${problem.name}</b> <small>${brief(opened)}</small>
      ${" "}<span class=${problem.difference}>${describeDifference(problem.difference)}</span></summary>
    <div class="sides">
      <${Pages} title=${t("Before")} pages=${problem.before} total=${problem.pages_before} opened=${opened} />
      <${Pages} title=${t("With the draft")} pages=${problem.after} total=${problem.pages_after} opened=${opened} />
    </div>
    ${hold && html`<p>${hold}</p>`}
    ${item && html`<a href=${target} target="_blank" rel="noopener">${t("Open the alarm")}</a>`}
  </details>`;
}

/** @param {{title: string, pages: Page[], total: number, opened: number}} props */
function Pages({ title, pages, total, opened }) {
  const row = (/** @type {Page} */ page) =>
    html`<li>${page.name} <small>${t("after {time}", { time: lasted(page.t - opened) })}, ${page.rule}</small></li>`;
  return html`<div><b>${title}</b><ul>
    ${total ? pages.map(row) : html`<li>${t("No page")}</li>`}
    ${total > pages.length && html`<li>${t("{count} more page|{count} more pages", { count: total - pages.length })}</li>`}
  </ul></div>`;
}

/** @param {string} difference */
function describeDifference(difference) {
  /** @type {Record<string, string>} */
  const texts = {
    nobody_paged: t("No page of its own any more"),
    newly_paged: t("Newly paged"),
    other_people: t("Other people"),
    fewer_pages: t("Fewer pages"),
    more_pages: t("More pages"),
    other_times: t("Other times"),
  };
  return texts[difference];
}

/** @param {ReplayProblem} problem */
function describeHold({ held_by: reason, held_detail: name }) {
  if (reason === "maintenance") return t("With the draft, it is in the window {name}.", { name });
  if (reason === "group") return t("With the draft, it is grouped under {name}.", { name });
  return reason && t("With the draft, a delay holds it back.");
}
