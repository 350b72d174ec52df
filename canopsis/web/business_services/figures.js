/** The parts of an SLA report that several screens show. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { lasted } from "../ui/format.js";

/** @typedef {Record<string, any>} Figures */

/** @param {Figures} figures */
export function resultInWords({ met, closed }) {
  if (met === null) return "";
  if (!met) return t("Missed");
  return closed ? t("Met") : t("On track");
}

/** @param {{figures: Figures}} props */
export function Budget({ figures: { budget, budget_left: left } }) {
  if (budget === null) return "";
  const text =
    left < 0
      ? t("Budget exceeded by {time}", { time: lasted(-left) })
      : t("{left} of {budget} left", { left: lasted(left), budget: lasted(budget) });
  return html`<span class="budget ${left < 0 ? "error" : ""}">
    <i><i style=${{ width: `${budget ? Math.max(0, (100 * left) / budget) : 0}%` }}></i></i>${text}</span>`;
}
