/** The result of a replay: each person's pages and disturbed nights, and what the history cannot tell. */
import { html, useState } from "../base/html.js";
import { brief, number, t } from "../base/text.js";
import { ManualLink } from "../ui/manual_link.js";
import { ReplayProblems } from "./problems.js";

/** @typedef {{pages: number, nights: number}} Load */
/** @typedef {{id: string, name: string, is_person: boolean, sent: Load, before: Load, after: Load, problems: number}} Recipient */
/** @typedef {{text: string, names?: string[], count?: number, time?: number}} Caveat */
/** @typedef {{since: number, alarms: number, recipients: Recipient[], differences: Record<string, number>, caveats: Caveat[], has_nights: boolean}} Result */

const MAX_CHARTED = 12;

/** @param {{id: string, result: Result}} props */
export function ReplayResult({ id, result }) {
  const [chosen, setChosen] = useState(/** @type {Recipient | null} */ (null));
  const { recipients, differences, caveats } = result;
  const total = Object.values(differences).reduce((sum, count) => sum + count, 0);
  const people = recipients.filter((recipient) => recipient.is_person);
  const charted = (people.length ? people : recipients).slice(0, MAX_CHARTED);
  const replayed = t("Replayed {count} alarm since {time}.|Replayed {count} alarms since {time}.", {
    count: result.alarms,
    time: brief(result.since),
  });
  const verdict = total
    ? t("{count} problem would have been paged differently.|{count} problems would have been paged differently.", {
        count: total,
      })
    : t("The draft changes no page.");
  return html`<section class="draft-replay" aria-label=${t("Replay of the last 30 days")}>
    <h3>${t("Replay of the last 30 days")}</h3>
    <p role="status"><b>${verdict}</b> ${replayed}</p>
    ${
      recipients.length > 0 &&
      html`<div class="charts">
        <${Chart} title=${t("Pages")} figure="pages" recipients=${charted} />
        ${people.length > 0 && result.has_nights && html`<${Chart} title=${t("Nights disturbed")} figure="nights" recipients=${charted} />`}
      </div>
      <${Table} recipients=${recipients} hasNights=${result.has_nights} choose=${setChosen} />`
    }
    ${
      total > 0 &&
      html`<${ReplayProblems} key=${chosen?.id} id=${id} total=${chosen?.problems ?? total} recipient=${chosen}
        showAll=${() => setChosen(null)} />`
    }
    <h4>${t("What the history cannot tell")}</h4>
    <ul class="caveats">${caveats.map((caveat) => html`<li>${describeCaveat(caveat)}</li>`)}</ul>
    <${ManualLink} page="testing-changes.md#replay-the-last-30-days">${t("See the manual")}<//>
  </section>`;
}

/** @param {Caveat} caveat */
function describeCaveat({ text, names = [], count = 0, time = 0 }) {
  const values = { names: names.join(", "), count: number(count), time: brief(time) };
  return t(text, values);
}

/** @param {{title: string, figure: keyof Load, recipients: Recipient[]}} props */
function Chart({ title, figure, recipients }) {
  const longest = Math.max(1, ...recipients.flatMap(({ before, after }) => [before[figure], after[figure]]));
  const bar = (/** @type {string} */ name, /** @type {number} */ count) =>
    html`<span><i class=${name} style=${{ width: `${(85 * count) / longest}%` }}></i>${number(count)}</span>`;
  const row = (/** @type {Recipient} */ { name, before, after }) =>
    html`<span class="name">${name}</span><div>${bar("before", before[figure])}${bar("after", after[figure])}</div>`;
  return html`<figure>
    <figcaption><b>${title}</b>
      <span><i class="before"></i>${t("Before")}</span><span><i class="after"></i>${t("With the draft")}</span>
    </figcaption>
    <div class="pairs" role="img" aria-label=${t("{title}: the table below has these figures", { title })}>
      ${recipients.map(row)}
    </div>
  </figure>`;
}

/** @param {{recipients: Recipient[], hasNights: boolean, choose: (recipient: Recipient) => void}} props */
function Table({ recipients, hasNights, choose }) {
  const header = [t("Recipient"), t("Pages"), t("Nights disturbed"), t("Really sent"), t("Problems that differ")];
  const row = (/** @type {Recipient} */ recipient) => {
    const { name, sent, before, after, problems } = recipient;
    const label = t("{total}: show the problems that differ for {name}", { total: number(problems), name });
    const button = html`<button type="button" aria-label=${label} onClick=${() => choose(recipient)}>${number(problems)}</button>`;
    return html`<tr>
      <th scope="row">${name}</th>
      <td><${Change} before=${before.pages} after=${after.pages} /></td>
      <td>${recipient.is_person && hasNights ? html`<${Change} before=${before.nights} after=${after.nights} />` : "–"}</td>
      <td>${number(sent.pages)}</td>
      <td>${problems ? button : "0"}</td>
    </tr>`;
  };
  return html`<div class="scrolls" tabindex="0"><table>
    <thead><tr>${header.map((title) => html`<th scope="col">${title}</th>`)}</tr></thead>
    <tbody>${recipients.map(row)}</tbody>
  </table></div>`;
}

/** @param {{before: number, after: number}} props */
function Change({ before, after }) {
  return before === after ? number(before) : html`${number(before)} → <b>${number(after)}</b>`;
}
