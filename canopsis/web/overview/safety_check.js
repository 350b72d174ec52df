/** The list of the safety check: critical alarms that no delivered message has named, each with the reason. */
import { html } from "../base/html.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { Moment } from "../ui/format.js";

/** @typedef {Record<string, any>} Item */

/** @param {Item} entry @returns {string} */
function reasonOf({ reason, rule, text }) {
  /** @type {Record<string, string>} */
  const texts = {
    no_rule: t("No notification rule matches the alarm."),
    nobody: t("The rule {rule} pages nobody on purpose.", { rule }),
    feed: t("The rule {rule} only feeds a program, and no rule pages for the alarm.", { rule }),
    idle: t("The rule {rule} reports only certain changes, and none has happened while it was active.", { rule }),
    off_hours: t("The rule {rule} is outside its hours.", { rule }),
    young: t("The rule {rule} waits until the problem has lasted longer.", { rule }),
    unnotified: t("The rule {rule} reached nobody.", { rule }),
    expired: t("The rule {rule} has sent nothing lately, and older messages are no longer stored.", { rule }),
    unseen: t("The rule {rule} matches, but the notification sender has no record of the alarm.", { rule }),
    lost: t("The rule {rule} has paged, but no message was delivered.", { rule }),
    damaged: t("The alarm or its notification records are damaged."),
    stuck: t("The rule {rule} is due, but has not paged.", { rule }),
  };
  return texts[reason] ?? text;
}

/** @param {Item} entry */
const entryRow = (entry) =>
  html`<li><div><a href=${link({ item: entry.alarm_id })} onClick=${follow}>${entry.name}${entry.output && `: ${entry.output}`}</a>
      ${entry.reported_at && html` <span class="tag">${t("Reported to the fallback")}</span>`}
      <p>${reasonOf(entry)}</p></div>
    <small><${Moment} at=${entry.critical_since} /></small></li>`;

/**
 * Warns that the fallback has no recipient who can be reached.
 * @param {{page: Item | null}} props
 */
export function NoFallback({ page }) {
  if (!page?.lacks_fallback) return null;
  return html`<div class="unnotified-banner no-fallback" role="alert"><a href=${link({ screen: "notification-settings" })} onClick=${follow}>
    <b>${t("Nobody can be notified when a rule reaches nobody, or Canopsis is down.")}</b> <u>${t("Set a fallback")}</u></a></div>`;
}

/** @param {{page: Item, onMore: (() => void) | null}} props */
export function SafetyCheck({ page, onMore }) {
  if (!page.total && !page.stale) return null;
  const title = t("Critical or unknown for 15 minutes, nobody notified");
  const hidden = page.total - page.data.length;
  const more = t("{count} more", { count: hidden });
  return html`<section class="card safety-check" id="safety-check" aria-label=${title}><h2>${title}</h2>
    ${page.stale && html`<p class="error">${t("The safety check has not run in the last 5 minutes, so alarms may be missing here.")}</p>`}
    ${page.data.length > 0 && html`<ul>${page.data.map(entryRow)}</ul>`}
    ${hidden > 0 && (onMore ? html`<button class="quiet" onClick=${onMore}>${more}</button>` : html`<p class="empty">${more}</p>`)}
  </section>`;
}
