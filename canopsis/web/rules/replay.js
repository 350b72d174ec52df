/** What a rule would have done to past alarms. */
import { post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { link } from "../base/route.js";
import { brief, number, t } from "../base/text.js";
import { RuleReplay } from "../replay/replay.js";
import { lasted } from "../ui/format.js";

/** @typedef {Record<string, any>} Item */

export const SUGGESTIONS = "/api/v1/suggestions";

const REPLAY = `${SUGGESTIONS}/replay`;

/** @type {Record<string, string>} */
const KINDS = {
  "/api/v1/delay-rules": "delay-rule",
  "/api/v1/grouping-rules": "grouping-rule",
  "/api/v1/maintenance-windows": "maintenance-window",
};

/**
 * Returns the form option that adds a button for the replay, if this kind of rule has one.
 * @param {string} path of the rules @param {string} [id] of the rule, where the form does not ask for it
 */
export function replayOption(path, id) {
  if (!KINDS[path] || !may(operation("POST", REPLAY))) return {};
  const preview = async (/** @type {Item} */ given) => {
    const rule = { id, ...given };
    const [replay] = (await post(REPLAY, { kind: KINDS[path], rule })).data;
    return html`<h3>${t("Since {time}, this would have", { time: brief(replay.since) })}</h3><${Replay} replay=${replay} />
      <${RuleReplay} kind=${KINDS[path]} rule=${rule} />`;
  };
  return { preview };
}

/** @param {{replay: Item}} props */
export function Replay({ replay }) {
  const { silenced, pages_saved: pages, silenced_but_handled: handled, delayed } = replay;
  return html`<div class="replay"><ul>
      <li><b>${t("silenced {count} alarm|silenced {count} alarms", { count: silenced })}</b></li>
      ${pages > 0 && html`<li><b>${t("saved {count} page|saved {count} pages", { count: pages })}</b></li>`}
      <li>${t("delayed {count} alarm that lasted|delayed {count} alarms that lasted", { count: delayed })}</li>
      ${handled > 0 && html`<li class="error">${t("silenced {count} alarm that somebody acted on|silenced {count} alarms that somebody acted on", { count: handled })}</li>`}
    </ul>
    ${replay.replayed < replay.concerned && html`<p><small>${t("Among the newest {replayed} of {total} alarms.", { replayed: number(replay.replayed), total: number(replay.concerned) })}</small></p>`}
    ${
      silenced + delayed > 0 &&
      html`<details><summary>${t("Examples")}</summary>
        <${Examples} title=${t("Silenced")} alarms=${replay.silenced_examples} /><${Examples} title=${t("Delayed")} alarms=${replay.delayed_examples} /></details>`
    }</div>`;
}

/** @param {{title: string, alarms: Item[]}} props */
function Examples({ title, alarms }) {
  // A new tab, so that a form that is being filled in stays open.
  const row = (/** @type {Item} */ { alarm_id: item, entity_id: entity, name, opened, seconds }) =>
    html`<li><a href=${link({ entity_id: entity, show: "all", item })} target="_blank" rel="noopener">${name}</a>
      ${" "}<small>${brief(opened)}, ${lasted(seconds)}</small></li>`;
  return alarms.length > 0 && html`<b>${title}</b><ul>${alarms.map(row)}</ul>`;
}
