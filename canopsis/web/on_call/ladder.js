/** A user's own ladder: the channels on which they are paged, each with a test. */
import { call, getOne, post } from "../base/api.js";
import { html, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";

/** @typedef {{to: string, after?: string | number, states?: string[], hours?: string[]}} Channel */
/** @typedef {{to: string, notifier: string, description: string, needs_phone: boolean}} Choice */
/** @typedef {{contact: {id: string, to: string[], channels?: Channel[], phone?: string, timezone?: string}, choices: Choice[]}} OwnContact */

export const OWN_CONTACT = "/api/v1/me/contact";

const DELAYS = ["1m", "2m", "5m", "10m", "15m", "30m"];
/** A voice call can ring for a minute. */
const TEST_TIMEOUT_MS = 70_000;
const TEST_POLL_MS = 500;

const isPush = (/** @type {{to: string}} */ { to }) => to.startsWith("push:");
const saveContact = (/** @type {Record<string, unknown>} */ body) => call("PATCH", OWN_CONTACT, { body });

/**
 * Returns the ladder. Without one, it starts from the contact's addresses, so that a first channel adds to them.
 * @param {OwnContact} own @returns {Channel[]}
 */
const channelsOf = ({ contact }) => (contact.channels?.length ? contact.channels : contact.to.map((to) => ({ to })));

/** @param {OwnContact} own */
export async function ensurePushChannel(own) {
  if (!channelsOf(own).some(isPush)) await saveContact({ channels: [{ to: `push:${own.contact.id}` }, ...channelsOf(own)] });
}

/** @param {OwnContact} own @param {string} to */
function channelName({ choices }, to) {
  return isPush({ to }) ? t("Push") : choices.find((choice) => choice.to === to)?.description || to;
}

/** @param {Channel["after"]} after */
function delayInWords(after) {
  if (!after) return t("At once");
  return t("After {delay}", { delay: typeof after === "number" ? `${after} s` : after.replace(/^(\d+)m$/, "$1 min") });
}

/** @param {{own: OwnContact, hasDevice: boolean, reload: () => Promise<void>}} props */
export function Ladder({ own, hasDevice, reload }) {
  const channels = channelsOf(own);
  const row = (/** @type {Channel} */ channel, /** @type {number} */ index) =>
    html`<${ChannelRow} key="${index} ${channel.to} ${own.contact.phone}" own=${own} index=${index} reload=${reload} />`;
  const defaults = own.contact.to.map((to) => channelName(own, to)).join(", ");
  return html`<section class="card" aria-label=${t("How I am paged")}><h2>${t("How I am paged")}</h2>
    ${channels.every(isPush) && html`<p class="caution" role="alert">${t("Push is your only channel, and Do Not Disturb silences it. Add an SMS or a call.")}</p>`}
    ${channels.some(isPush) && !hasDevice && html`<p class="caution" role="alert">${t("Push is skipped until you add a device.")}</p>`}
    <ul>${channels.map(row)}</ul>
    ${Boolean(own.contact.channels?.length) && html`<small>${t("If none of these applies or works: {names}", { names: defaults })}</small>`}
    <footer><button onClick=${() => editChannel(own, channels.length, reload)}>${t("Add a channel")}</button></footer>
  </section>`;
}

/** @param {{own: OwnContact, index: number, reload: () => Promise<void>}} props */
function ChannelRow({ own, index, reload }) {
  const [test, setTest] = useState({ state: "", text: "" });
  const { to, after, states = [], hours = [] } = channelsOf(own)[index];
  const name = channelName(own, to);
  const phone = own.choices.some((choice) => choice.to === to && choice.needs_phone) && own.contact.phone;
  const details = [delayInWords(after), phone, ...states.map((state) => t(state)), ...hours].filter(Boolean);
  const runTest = () => {
    setTest({ state: "waiting", text: t("Sending the test…") });
    testChannel(to).then(
      () => setTest({ state: "sent", text: t("Sent. Check that it has arrived.") }),
      (error) => setTest({ state: "failed", text: error.message }),
    );
  };
  const others = channelsOf(own).filter((_, other) => other !== index);
  const remove = () => confirm(t("Remove {name}", { name }), () => saveContact({ channels: others }).then(reload));
  const canRemove = others.length > 0 || Boolean(own.contact.channels?.length);
  return html`<li><div><b>${name}</b><p>${details.join(" · ")}</p><p role="status" class="test-${test.state}">${test.text}</p></div>
    <button disabled=${test.state === "waiting"} onClick=${runTest}>${t("Test")}</button>
    <button class="quiet" aria-label=${t("Edit {name}", { name })} onClick=${() => editChannel(own, index, reload)}>✎</button>
    ${canRemove && html`<button class="quiet" aria-label=${t("Remove {name}", { name })} onClick=${remove}>✕</button>`}</li>`;
}

/**
 * Sends a test message, and throws unless it is delivered.
 * @param {string} to
 */
async function testChannel(to) {
  const { data } = await post(`${OWN_CONTACT}/tests`, { to });
  const deadline = Date.now() + TEST_TIMEOUT_MS;
  while (Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, TEST_POLL_MS));
    const { state, reason } = await getOne(`${OWN_CONTACT}/tests/${data[0].notification_id}`);
    if (state === "sent") return;
    if (reason) throw new Error(t("The test was not delivered. Check the address, or show this to an admin: {reason}", { reason }));
  }
  throw new Error(t("The test is still queued. Ask an admin to check the status of Canopsis."));
}

/** @param {string} title @param {[string, string][]} labels each value with its label */
const choiceField = (title, labels) => ({
  title,
  type: "string",
  default: "",
  enum: labels.map(([value]) => value),
  "x-labels": new Map(labels),
});

/** @param {OwnContact} own @param {number} index one past the last, for a new channel @param {() => Promise<void>} reload */
function editChannel(own, index, reload) {
  const { contact, choices } = own;
  const channels = [...channelsOf(own)];
  const title = channels[index] ? t("Edit {name}", { name: channelName(own, channels[index].to) }) : t("Add a channel");
  const unused = choices.find((choice) => !channels.some(({ to }) => to === choice.to)) ?? choices[0];
  const channel = channels[index] ?? { to: unused.to, after: "2m" };
  const after = typeof channel.after === "number" ? `${channel.after}s` : (channel.after ?? "");
  /** @type {[string, string][]} */
  const names = choices.map(({ to }) => [to, channelName(own, to)]);
  /** @type {[string, string][]} */
  const delays = [...new Set(["", ...DELAYS, after])].map((delay) => [delay, delayInWords(delay)]);
  const phoneField = { title: "My phone number", type: "string", description: t("For SMS and calls, such as +33612345678.") };
  const properties = {
    to: choiceField(t("Channel"), [...names, ["", t("Another mail address")]]),
    mail: { title: "Mail address", type: "string", "x-without": "to" },
    ...(choices.some((choice) => choice.needs_phone) && { phone: phoneField }),
    after: choiceField(t("When"), delays),
    states: { title: "Only in these states", type: "array", items: { type: "string", enum: ["warning", "critical", "unknown"] } },
    hours: { type: "array", items: { type: "string" }, description: t("Only in these hours, such as Mon-Fri 08:00-20:00; empty: all.") },
    timezone: { title: "Time zone", type: "string", "x-with": "hours" },
  };
  const save = async (/** @type {Record<string, any>} */ { to, mail = "", phone, after, states, hours, timezone }) => {
    channels[index] = { to: to || mail, after: after || undefined, states, hours };
    await saveContact({ channels, timezone, phone: phone?.replace(/[\s.-]/g, "") });
    await reload();
  };
  const timezone = contact.timezone || Intl.DateTimeFormat().resolvedOptions().timeZone;
  ask(title, { properties }, save, {
    value: { ...channel, after, phone: contact.phone, timezone },
    skipsUnchanged: index < channels.length,
    button: t("Save"),
  });
}
