/** The mark "nobody notified": in a row, in an alarm's details, and as a banner above the list. */
import { get, Problem } from "../base/api.js";
import { html, useEffect, useMemo, useState } from "../base/html.js";
import { follow, link, route } from "../base/route.js";
import { useStore } from "../base/store.js";
import { exact, number, t } from "../base/text.js";
import { isUnnotified } from "./fields.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */

const POLL_INTERVAL_MS = 10_000;

/**
 * Returns why a rule reached nobody, and what to do about it.
 * @param {{rule: string, reason: string}} mark
 */
function explain({ rule, reason }) {
  switch (reason) {
    case "gap":
      return { cause: t("Nobody is on call for the rule {rule}.", { rule }), remedy: t("Fill the gap in the rota, or add an override.") };
    case "unknown":
      return {
        cause: t("An address in the rule {rule} names nobody.", { rule }),
        remedy: t("Correct the address, or give the alarm a team that is the id of a contact."),
      };
    case "inactive":
      return {
        cause: t("The rule {rule} notifies a contact whose user is disabled or deleted.", { rule }),
        remedy: t("Replace the contact there, or restore the user."),
      };
    case "failed":
      return {
        cause: t("The messages of the rule {rule} could not be delivered.", { rule }),
        remedy: t("Read the error under Sent notifications, and fix the receiver."),
      };
    case "delayed":
      return {
        cause: t("The messages of the rule {rule} are still waiting to be delivered.", { rule }),
        remedy: t("Check the receiver and its rate limit under Sent notifications."),
      };
    default:
      return { cause: t("The rule {rule} reached nobody.", { rule }), remedy: "" };
  }
}

/**
 * The mark in a row.
 * @param {{alarm: Row}} props
 */
export function UnnotifiedTag({ alarm }) {
  if (!isUnnotified(alarm)) return "";
  return html`<span class="tag unnotified" title=${explain(alarm.unnotified).cause}>${t("Nobody notified")}</span>`;
}

/**
 * The reason and the remedy, for the details.
 * @param {{alarm: Row}} props
 */
export function UnnotifiedDetails({ alarm }) {
  if (!isUnnotified(alarm)) return "";
  const { cause, remedy } = explain(alarm.unnotified);
  return html`<div class="unnotified-details">
    <b>${t("Nobody notified since {time}", { time: exact(alarm.unnotified.since) })}</b>
    <p>${cause} ${remedy}</p>
    <p>${t("The fallback has not been reached either. Check it in the notification settings.")}</p>
  </div>`;
}

/**
 * Returns the number of marked alarms that the user may see. The server counts them, because a filter can hide them from the list.
 * @param {import("./model/alarm_list.js").AlarmList} list
 */
function useUnnotifiedCount(list) {
  const [count, setCount] = useState(0);
  const rows = useStore(list.tally);
  // The list is live, so a change in it is a reason to count before the next poll.
  const countInList = useMemo(() => rows?.filter(isUnnotified).length ?? 0, [rows]);
  useEffect(() => {
    const request = new AbortController();
    const refresh = async () => {
      if (document.hidden) return;
      try {
        const { total } = await get("/api/v1/alarms", { unnotified: true, limit: 0 }, request.signal);
        setCount(total);
      } catch (error) {
        // The connection badge reports an unavailable site. The last count stays.
        if (!request.signal.aborted && !(error instanceof Problem)) throw error;
      }
    };
    const timer = setInterval(refresh, POLL_INTERVAL_MS);
    document.addEventListener("visibilitychange", refresh, { signal: request.signal });
    refresh();
    return () => {
      clearInterval(timer);
      request.abort();
    };
  }, [countInList]);
  return count;
}

/**
 * Counts the marked alarms and links to them, also those that are filtered out or grouped under a cause.
 * @param {{list: import("./model/alarm_list.js").AlarmList}} props
 */
export function UnnotifiedBanner({ list }) {
  const count = useUnnotifiedCount(list);
  const { board = "" } = useStore(route);
  const text = count === 1 ? t("Nobody was notified of 1 alarm.") : t("Nobody was notified of {total} alarms.", { total: number(count) });
  return html`<div class="unnotified-banner" aria-live="polite">
    ${count > 0 && html`<a href=${link({ unnotified: "true", board })} onClick=${follow}><b>${text}</b> <u>${t("Show the list")}</u></a>`}
  </div>`;
}
