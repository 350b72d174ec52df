/** Shows what a change does to paging, and asks before one that leaves alerts or hours without a person. */
import { Problem, post } from "../base/api.js";
import { inWords } from "../base/days.js";
import { affectsPaging } from "../base/document.js";
import { html, render, useEffect, useLayoutEffect, useRef, useState } from "../base/html.js";
import { number, span, t } from "../base/text.js";
import { State } from "../ui/format.js";

/** @typedef {{method: string, path: string, body?: unknown}} WriteRequest */
/** @typedef {{start: number, stop: number, later: number}} Hours */
/** @typedef {{name: string, delay: number, is_fallback: boolean}} Recipient */
/** @typedef {{kind: string, name: string, before: string[] | null, after: string[]}} OnCall */
/** @typedef {{kind: string, name: string, team: string, hours: Hours, is_new: boolean}} Gap */
/**
 * @typedef {object} AlertChange
 * @property {boolean} is_loss
 * @property {string[]} names
 * @property {boolean} has_more_names
 * @property {number[]} states
 * @property {string[]} teams
 * @property {number} alarms
 * @property {Recipient[]} before
 * @property {Recipient[]} after
 * @property {Hours | null} hours
 */
/**
 * @typedef {object} Effect
 * @property {boolean} needs_confirmation
 * @property {OnCall[]} on_call
 * @property {Gap[]} gaps
 * @property {AlertChange[]} alerts
 * @property {number} alarms_checked
 * @property {boolean} is_complete
 */

const PATH = "/api/v1/paging-effect";
const TYPING_PAUSE = 800;
const MAX_ROWS = 20;

/** @type {Effect} */
const UNKNOWN_EFFECT = { needs_confirmation: true, on_call: [], gaps: [], alerts: [], alarms_checked: 0, is_complete: false };

/** @type {WriteRequest | null} The request that the user has just confirmed, in a dialog that showed its effect. */
let confirmedRequest = null;

/**
 * Returns the effect of a request, or null if it has none or is not valid.
 * @param {WriteRequest} request @returns {Promise<Effect | null>}
 */
export async function fetchEffect(request) {
  if (!affectsPaging(request.method, request.path)) return null;
  try {
    return (await post(PATH, request)).data[0];
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    // The request itself will report what is wrong with it.
    const isRejected = error.status >= 400 && error.status < 500 && error.status !== 429;
    return isRejected ? null : UNKNOWN_EFFECT;
  }
}

/**
 * Runs before every write of the console. Throws Problem if the user decides against it.
 * @param {WriteRequest} request
 */
export async function confirmLosses(request) {
  if (confirmedRequest?.method === request.method && confirmedRequest.path === request.path) return;
  const effect = await fetchEffect(request);
  if (effect?.needs_confirmation && !(await askToConfirm(effect))) throw new Problem(0, { detail: t("Nothing was saved.") });
}

/**
 * Runs an action whose effect the user has confirmed, without asking again.
 * @param {WriteRequest} request @param {() => Promise<unknown>} act
 */
export async function runConfirmed(request, act) {
  confirmedRequest = request;
  try {
    return await act();
  } finally {
    confirmedRequest = null;
  }
}

/** @param {Effect} effect @returns {Promise<boolean>} */
function askToConfirm(effect) {
  // This dialog has its own root, so that the form below it keeps what was typed.
  const root = document.body.appendChild(document.createElement("div"));
  return new Promise((resolve) => {
    const answer = (/** @type {boolean} */ isConfirmed) => {
      render(null, root);
      root.remove();
      resolve(isConfirmed);
    };
    render(html`<${Confirmation} effect=${effect} answer=${answer} />`, root);
  });
}

/** @param {{effect: Effect, answer: (isConfirmed: boolean) => void}} props */
function Confirmation({ effect, answer }) {
  const dialog = useRef(/** @type {any} */ (null));
  useLayoutEffect(() => dialog.current.showModal(), []);
  const hasLoss = effect.gaps.some((gap) => gap.is_new) || effect.alerts.some((change) => change.is_loss);
  const title = hasLoss ? t("This leaves alerts or hours without a person") : t("The effect on paging is not known");
  return html`<dialog ref=${dialog} role="alertdialog" aria-label=${title} onClose=${() => answer(dialog.current.returnValue === "save")}>
    <header><h2>${title}</h2></header>
    <div><${PagingEffect} effect=${effect} />
      <footer><button class="main" autofocus onClick=${() => dialog.current.close()}>${t("Go back")}</button>
        <button onClick=${() => dialog.current.close("save")}>${t("Save anyway")}</button></footer></div>
  </dialog>`;
}

/**
 * Shows the effect of a form while it is filled in.
 * @param {{buildRequest: () => Promise<WriteRequest | null>, drafts: unknown}} props it looks again whenever `drafts` changes
 */
export function LivePagingEffect({ buildRequest, drafts }) {
  const [effect, setEffect] = useState(/** @type {Effect | null} */ (null));
  const [isStale, setStale] = useState(false);
  useEffect(() => {
    let isLatest = true;
    const update = async () => {
      const request = await buildRequest().catch((error) => {
        if (!(error instanceof Problem)) throw error;
        return null;
      });
      const latest = request && (await fetchEffect(request));
      if (!isLatest) return;
      setEffect(latest);
      setStale(false);
    };
    setStale(true);
    const timer = setTimeout(update, TYPING_PAUSE);
    return () => {
      isLatest = false;
      clearTimeout(timer);
    };
  }, [drafts]);
  const placeholder = effect ? t("No effect on paging was found.") : t("The effect on paging appears here once the form is complete.");
  return html`<aside class="live-paging-effect ${isStale ? "stale" : ""}" tabindex="0" aria-label=${t("Preview")} aria-live="polite">
    ${hasContent(effect) ? html`<${PagingEffect} effect=${effect} />` : html`<p class="paging-effect">${placeholder}</p>`}</aside>`;
}

/** @param {Effect | null | undefined} effect */
function hasContent(effect) {
  return Boolean(
    effect && (!effect.is_complete || effect.alarms_checked || effect.on_call.length || effect.gaps.length || effect.alerts.length),
  );
}

/** @param {{effect: Effect | null | undefined}} props */
export function PagingEffect({ effect }) {
  if (!effect || !hasContent(effect)) return null;
  const losses = effect.alerts.filter((change) => change.is_loss);
  const others = effect.alerts.filter((change) => !change.is_loss);
  const isUnchanged = effect.is_complete && effect.alarms_checked > 0 && !effect.alerts.length;
  return html`<section class="paging-effect" aria-label=${t("Effect on paging")}>
    <${Rows} title=${t("Alerts that lose their last person")} isLoss rows=${losses} describe=${describeAlerts} />
    <${Rows} title=${t("New hours with nobody")} isLoss rows=${effect.gaps.filter((gap) => gap.is_new)} describe=${describeGap} />
    <${Rows} title=${t("On call now")} rows=${effect.on_call} describe=${describeOnCall} />
    <${Rows} title=${t("Hours with nobody")} rows=${effect.gaps.filter((gap) => !gap.is_new)} describe=${describeGap} />
    <${Rows} title=${t("Alerts that change hands")} rows=${others} describe=${describeAlerts} />
    ${isUnchanged && html`<p>${t("No alert of the last 30 days changes hands.")}</p>`}
    ${!effect.is_complete && html`<p class="error">${t("Not everything could be checked, so more alerts or hours may be affected.")}</p>`}
  </section>`;
}

/** @template Row @param {{title: string, rows: Row[], describe: (row: Row) => unknown, isLoss?: boolean}} props */
function Rows({ title, rows, describe, isLoss = false }) {
  const [limit, setLimit] = useState(MAX_ROWS);
  if (!rows.length) return null;
  return html`<h3 class=${isLoss ? "error" : ""}>${title}</h3>
    <ul aria-label=${title}>${rows.slice(0, limit).map((row) => html`<li>${describe(row)}</li>`)}</ul>
    ${rows.length > limit && html`<button type="button" class="quiet" onClick=${() => setLimit(rows.length)}>${t("Show more")}</button>`}`;
}

/** @param {{kind: string, name: string}} item */
function describeItem({ kind, name }) {
  if (kind === "rota") return t("Rota {name}", { name });
  return kind === "team" ? t("Team {name}", { name }) : t("Rule {name}", { name });
}

/** @param {string[]} names */
const joinNames = (names) => names.join(", ") || t("nobody");

/** @param {OnCall} duty */
function describeOnCall(duty) {
  const isChanged = duty.before !== null && duty.before.join() !== duty.after.join();
  return html`${describeItem(duty)} · ${isChanged && `${joinNames(duty.before ?? [])} → `}<b>${joinNames(duty.after)}</b>`;
}

/** @param {Hours} hours */
const describeHours = (hours) =>
  [inWords(hours), hours.later && t("More times in 14 days: {count}", { count: hours.later })].filter(Boolean).join(" · ");

/** @param {Gap} gap */
function describeGap(gap) {
  return html`<b>${describeItem(gap)}</b>${gap.team && ` · ${t("Team {name}", { name: gap.team })}`}<p>${describeHours(gap.hours)}</p>`;
}

/** @param {Recipient} recipient */
function describeRecipient({ name, delay, is_fallback: isFallback }) {
  const who = isFallback ? t("{name} as the fallback", { name }) : name;
  return delay ? t("{name} after {delay}", { name: who, delay: span(delay) }) : who;
}

/** @param {AlertChange} change */
function describeAlerts(change) {
  const alarms = change.alarms ? [t("Alarms: {count}", { count: number(change.alarms) })] : [];
  const details = [...alarms, ...change.teams.map((name) => t("Team {name}", { name }))];
  return html`${change.states.map((state) => html`<${State} state=${state} short=${true} /> `)}
    <b>${change.names.join(", ")}${change.has_more_names && ", …"}</b> <small>${details.join(" · ")}</small>
    <p>${joinNames(change.before.map(describeRecipient))} → <b>${joinNames(change.after.map(describeRecipient))}</b></p>
    ${change.hours && html`<p>${describeHours(change.hours)}</p>`}`;
}
