/** Starts a replay of the last 30 days under a draft, shows its progress, and then its result. */
import { call, getOne, Problem, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { number, t } from "../base/text.js";
import { REPLAYS } from "./problems.js";
import { ReplayResult } from "./result.js";

/** @typedef {{items: object[], prune?: boolean}} Draft */
/** @typedef {{id: string, status: string, error: string, alarms_done: number, alarms_total: number, result: any}} Run */

const POLL_MS = 700;

/**
 * Offers the replay of a draft. A result is dropped when the draft changes.
 * @param {{draft: Draft}} props
 */
export function DraftReplay({ draft }) {
  if (!may(operation("POST", REPLAYS))) return null;
  return html`<${ReplayOfDraft} key=${JSON.stringify(draft)} draft=${draft} />`;
}

/**
 * The same for one rule that is being edited. A new rule may have no id yet.
 * @param {{kind: string, rule: Record<string, any>}} props
 */
export const RuleReplay = ({ kind, rule }) => html`<${DraftReplay} draft=${{ items: [{ ...rule, kind, id: rule.id || "new-rule" }] }} />`;

/** @param {{draft: Draft}} props */
function ReplayOfDraft({ draft }) {
  const [isWanted, setWanted] = useState(false);
  const [run, setRun] = useState(/** @type {Run | null} */ (null));
  const [error, setError] = useState("");
  useEffect(() => {
    if (!isWanted) return undefined;
    const stop = new AbortController();
    setError("");
    setRun(null);
    follow(draft, setRun, stop.signal).catch((problem) => {
      if (!(problem instanceof Problem)) throw problem;
      setError(problem.message);
      setWanted(false);
    });
    return () => stop.abort();
  }, [isWanted]);

  if (isWanted && run?.result) return html`<${ReplayResult} id=${run.id} result=${run.result} />`;
  if (!isWanted) {
    return html`<div class="draft-replay">
      <button type="button" onClick=${() => setWanted(true)}>${t("Replay the last 30 days")}</button>
      ${error && html`<p class="error" role="alert">${error}</p>`}
    </div>`;
  }
  const [done, total] = [run?.alarms_done ?? 0, run?.alarms_total ?? 0];
  const text = total ? t("Replayed {done} of {total} alarms", { done: number(done), total: number(total) }) : t("Reading the history…");
  return html`<div class="draft-replay running">
    <progress aria-label=${text} max=${total || 1} value=${done}></progress>
    <span role="status">${text}</span>
    <button type="button" onClick=${() => setWanted(false)}>${t("Stop the replay")}</button>
  </div>`;
}

/**
 * Runs a replay to its end, or stops it when `signal` is aborted. Throws Problem.
 * @param {Draft} draft @param {(run: Run) => void} report @param {AbortSignal} signal
 */
async function follow(draft, report, signal) {
  /** @type {Run} */
  let run = (await post(REPLAYS, draft)).data[0];
  const path = `${REPLAYS}/${run.id}`;
  while (run.status === "running") {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    if (signal.aborted) {
      await call("DELETE", path);
      return;
    }
    run = await getOne(path);
    report(run);
  }
  if (run.error) throw new Problem(0, { detail: t(run.error) });
}
