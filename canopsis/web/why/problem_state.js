/** The state of an alarm's problem (waiting, paged, muted or not notified), as one line of its details. */
import { personName } from "../base/directory.js";
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { PROBLEM_STATES } from "../ui/format.js";
import { reasonOf, ruleOf, throughOf, untilOf } from "./findings.js";

/** @typedef {{state: string, reason: string, text: string, detail?: string, by?: string, reached?: string[], until?: number, rule?: string, through?: string, alert?: string}} State */

/** @param {{found: State | null | undefined}} props */
export function ProblemState({ found }) {
  if (!found) return "";
  const { state, reason, by, reached, until, rule, through } = found;
  const label = PROBLEM_STATES.find((each) => each.name === state)?.label ?? state;
  const names = reached?.join(", ");
  const details = names ? t("delivered to {names}", { names }) : reasonOf(found);
  const author = reason === "maintenance" && by ? ` (${t("planned by {name}", { name: personName(by) })})` : "";
  const which = found.alert ? `${t("The alert “{text}”:", { text: found.alert })} ` : "";
  // The state names one rule, but several people may have been reached by different ones.
  const showsRule = (reached?.length ?? 0) < 2;
  return html`<p class="problem-state ${state}"><b>${t(label)}</b> ${which}${throughOf(through)}${details}${author}${untilOf(until)}
    ${showsRule && rule && html` <small>${ruleOf(rule)}</small>`}</p>`;
}
