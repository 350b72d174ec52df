/** Dry runs of rules. */
import { get, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { RuleReplay } from "../replay/replay.js";
import { replayOption } from "../rules/replay.js";
import { open } from "../ui/dialog.js";
import { complain } from "../ui/toast.js";
import { DryRun } from "../why/dry_run.js";
import { Outcomes } from "./outcomes.js";

/** @typedef {Record<string, any>} Rule */

const LATEST = 50;
/** What rules are tried on, by the field of a trial that takes its ids. */
const SUBJECTS = [
  { ids: "event_ids", path: "/api/v1/events", query: { event_type: "check" } },
];

/** @param {string} path */
function trialOf(path) {
  const trial = operation("POST", `${path}/try`);
  const subject = SUBJECTS.find((each) => trial?.body?.properties?.[each.ids] && may(operation("GET", each.path)));
  return { trial: may(trial) ? trial : undefined, subject };
}

/**
 * Returns how a form tells of a rule, before it is stored, whether it would be taken and what it would do.
 * @param {string} path @param {string} [id] of the rule, where the form does not ask for it
 */
export function trying(path, id) {
  const { trial, subject } = trialOf(path);
  if (!trial?.body?.properties?.rules) return replayOption(path, id);
  const check = (/** @type {Rule} */ { sendsTest: _, ...rule }) => post(trial.path, { rules: [{ id, ...rule }] });
  if (trial.body.properties.alerts) {
    const paging = async (/** @type {Rule} */ { sendsTest: _, ...rule }) => {
      await check(rule);
      return html`<${DryRun} rules=${[{ id, ...rule }]} only=${id ?? rule.id} />
        <${RuleReplay} kind="notification-rule" rule=${{ id, ...rule }} />`;
    };
    return { check, preview: paging };
  }
  const preview = async (/** @type {Rule} */ { sendsTest: _, ...rule }) => html`<${Outcomes} ...${await onLatest(path, [{ id, ...rule }])} only=${id ?? rule.id} />`;
  return subject ? { check, preview } : { check, ...replayOption(path, id) };
}

/**
 * Has the latest events meet the stored rules and those given.
 * @param {string} path @param {Rule[]} rules
 */
async function onLatest(path, rules) {
  const { trial, subject } = trialOf(path);
  if (!trial || !subject) return { subjects: [], outcomes: [] };
  const subjects = (await get(subject.path, { ...subject.query, limit: LATEST })).data;
  const { data } = await post(trial.path, { rules, [subject.ids]: subjects.map((/** @type {any} */ each) => each._id) });
  return { subjects, outcomes: data };
}

/** @param {{path: string}} props */
export function Trial({ path }) {
  const { trial, subject } = trialOf(path);
  if (!trial) return "";
  if (trial.body?.properties?.alerts) return html`<button onClick=${() => open(t("Who would be paged?"), () => html`<${DryRun} />`)}>${t("Try")}</button>`;
  const form = () => ask(t("Try"), trial.body ?? {}, async (given) => {
    const { data } = await post(trial.path, given);
    setTimeout(() => open(t("Dry run"), () => html`<${Outcomes} subjects=${[]} outcomes=${data} />`));
  }, { button: t("Try") });
  const latest = () => open(t("Dry run on recent data"), () => html`<${Latest} path=${path} />`);
  return html`<button onClick=${subject ? latest : form}>${t("Try")}</button>`;
}

/** @param {{path: string}} props */
function Latest({ path }) {
  const [found, setFound] = useState(/** @type {any} */ (null));
  useEffect(() => void onLatest(path, []).then(setFound, complain), []);
  return found && html`<${Outcomes} ...${found} />`;
}
