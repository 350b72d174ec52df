/** Tickets of an alarm: their links, and the dialog that makes one. */
import { get, post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { complain, say } from "../ui/toast.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */
/** @typedef {{message: string, number?: string, system?: string, url?: string}} Ticket */

const NOTIFICATIONS = "/api/v1/notifications";
/** Milliseconds between two looks for the result. */
const PAUSE = 1000;
const LOOKS = 60;

/**
 * The newest ticket of each system.
 * @param {{alarm: Row}} props
 */
export function Tickets({ alarm }) {
  /** @type {Ticket[]} */
  const all = alarm.tickets?.length ? alarm.tickets : [alarm.ticket].filter(Boolean);
  // A ticket that is only declared gives way to any later one.
  const told = all.filter((each, place) => each.number || place === all.length - 1);
  return [...new Map(told.map((each) => [each.system, each])).values()].map(({ message, number, system, url = "" }) => {
    const [label, title] = [`# ${number || t("ticket")}`, [system, message].filter(Boolean).join(": ")];
    // Any source may send the address, so only those of the web become links.
    return /^https?:\/\//i.test(url)
      ? html`<a class="tag" href=${url} target="_blank" rel="noopener noreferrer" title=${title} onClick=${(/** @type {Event} */ event) => event.stopPropagation()}>${label}</a>`
      : html`<span class="tag" title=${title}>${label}</span>`;
  });
}

/**
 * Asks which system is to make a ticket. Throws Problem.
 * @param {Row} alarm
 */
export async function makeTicket(alarm) {
  /** @type {{id: string, notifier: string}[]} */
  const found = (await get("/api/v1/tracking-receivers")).data;
  if (!found.length) {
    say({ text: t("No ticket system is set up. An administrator can add one as a receiver."), bad: true });
    return;
  }
  const labels = new Map(found.map(({ id, notifier }) => [id, `${id} (${notifier})`]));
  const description = t("It closes the ticket when the alarm is resolved.");
  const receiver = { type: "string", enum: found.map(({ id }) => id), "x-labels": labels, description, default: found.length > 1 ? undefined : found[0]?.id };
  const send = async (/** @type {Record<string, any>} */ given) => {
    const [accepted] = (await post(`/api/v1/alarms/${encodeURIComponent(alarm._id)}/send`, given)).data;
    say({ text: t("Sending to {receiver}…", given) });
    if (may(operation("GET", NOTIFICATIONS))) watch(accepted, given.receiver).catch(complain);
  };
  ask(t("Make a ticket"), { properties: { receiver }, required: ["receiver"] }, send, { button: t("Make a ticket") });
}

/**
 * Tells the result of the first attempt.
 * @param {{alarm_id: string, event_id: string}} accepted @param {string} receiver
 */
async function watch({ alarm_id, event_id }, receiver) {
  for (let look = 0; look < LOOKS; look += 1) {
    await new Promise((done) => setTimeout(done, PAUSE));
    const found = (await get(NOTIFICATIONS, { alarm_id, receiver })).data.find((/** @type {any} */ each) => each.event_id === event_id);
    if (found?.state === "sent") return say({ text: t("{receiver} has the alarm.", { receiver }) });
    if (found?.reason) {
      const text = t(found.state === "failed" ? "{receiver} has refused the alarm." : "{receiver} is unavailable. Canopsis will try again.", { receiver });
      return say({ text, bad: true, details: [found.reason] });
    }
  }
  return undefined;
}
