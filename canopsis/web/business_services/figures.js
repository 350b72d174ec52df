/** The parts of an SLA report that several screens show. */
import { format } from "../base/days.js";
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { lasted } from "../ui/format.js";
import { percent } from "./health.js";

/** @typedef {Record<string, any>} Figures */

/** @param {Figures} figures */
export function resultInWords({ met, closed, deleted, at_risk: atRisk }) {
  if (met === null) return "";
  if (!met) return t("Missed");
  if (atRisk) return t("At risk");
  return closed || deleted ? t("Met") : t("On track");
}

/** @param {{figures: Figures}} props */
export function Result({ figures }) {
  if (figures.met === null) return null;
  const tone = figures.met ? "met" : "error";
  return html`<b class=${figures.at_risk ? "at-risk" : tone}>${resultInWords(figures)}</b>`;
}

/**
 * Returns the availability, or the reason why there is none.
 * @param {Figures} figures
 */
export function availabilityInWords({ availability, seconds }) {
  if (availability !== null || seconds.no_data) return percent(availability);
  if (seconds.excused) return t("Excused");
  return seconds.outside_hours ? t("Outside service hours") : percent(null);
}

/**
 * Returns the time that this month's figures cover. It is shorter for a new business service.
 * @param {Figures} figures
 */
export function measuredPeriod({ start, period_start: periodStart }) {
  if (start <= periodStart) return t("this month");
  const time = format({ day: "numeric", month: "short", hour: "2-digit", minute: "2-digit" }).format(start * 1000);
  return t("measured since {time}", { time });
}

/** @param {Figures} figures */
export const markedName = ({ name, deleted }) => (deleted ? t("{name} (deleted)", { name }) : name);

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
