/** The marks that rules give an alarm: maintenance, silence, flapping, stealthy, pending. */
import { personName } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { follow, link } from "../base/route.js";
import { exact, t } from "../base/text.js";
import { Moment, statusOf } from "../ui/format.js";
import { UnnotifiedDetails } from "./unnotified.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {{window: string, type: string, reason: string, author: string, until: number | null}} Maintenance */

const FLAPPING = 3;

/** @param {Maintenance} maintenance */
const untilOf = ({ until }) => (until ? t("until {time}", { time: exact(until) }) : t("with no end"));

/**
 * A link to a maintenance window, for those who may see windows. A silence in Alertmanager is no window here.
 * @param {{id: string, children?: any}} props
 */
export const ToWindow = ({ id, children }) =>
  id.startsWith("alertmanager:")
    ? html`${children} (${t("silenced in Alertmanager")})`
    : may(operation("GET", "/api/v1/maintenance-windows"))
    ? html`<a href=${link({ screen: "maintenance", item: id })} onClick=${follow}>${children}</a>`
    : children;

/**
 * The marks in few words, for a row.
 * @param {{alarm: Row}} props
 */
export function Marks({ alarm }) {
  const { maintenance, silence, unstable, pending_until: pending } = alarm;
  return html`
    ${maintenance && html`<span class="tag planned" title=${`${maintenance.reason} (${personName(maintenance.author)}, ${untilOf(maintenance)})`}>${t(maintenance.type)}</span>`}
    ${pending && html`<span class="tag planned" title=${exact(pending)}>${t("pending")}</span>`}
    ${silence && html`<span class="tag" title=${exact(silence.since)}>${t("no events")}</span>`}
    ${unstable && html`<span class="tag" title=${unstable.rule}>${statusOf(unstable.status)}</span>`}`;
}

/**
 * The marks in sentences, for the details.
 * @param {{alarm: Row}} props
 */
export function Explained({ alarm }) {
  const { maintenance, silence, unstable, pending_until: pending } = alarm;
  const swings = ({ status, rule } = unstable) =>
    status === FLAPPING ? t("The state changes too often, by the rule {rule}.", { rule }) : t("The problem ended at once, by the rule {rule}.", { rule });
  return html`<${UnnotifiedDetails} alarm=${alarm} /><ul class="explained">
    ${maintenance && html`<li><${ToWindow} id=${maintenance.window}>${t(maintenance.type)}: ${maintenance.reason || maintenance.window}<//>, ${untilOf(maintenance)}${maintenance.author && ` (${personName(maintenance.author)})`}</li>`}
    ${pending && html`<li>${t("If the problem lasts, it counts")} <${Moment} at=${pending} />.</li>`}
    ${silence && html`<li>${t("The last event came")} <${Moment} at=${silence.since} />.</li>`}
    ${unstable && html`<li>${swings()}</li>`}
  </ul>`;
}
