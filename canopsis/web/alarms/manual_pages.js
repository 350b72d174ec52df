/** The dialogs that pass an alarm on, or page somebody without an alarm. */
import { post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { say } from "../ui/toast.js";
import { reasonOf } from "../why/findings.js";

const PAGES = "/api/v1/pages";

const recipientsField = () => ({ type: "array", items: { type: "string" }, title: t("Notify"), "x-addresses": true });

/**
 * Sends a page, and shows who gets it. Throws Problem.
 * @param {string} path @param {Record<string, any>} body
 */
async function sendPage(path, body) {
  const [{ recipients, missing, is_fallback: isFallback }] = (await post(path, body)).data;
  const names = recipients.join(", ");
  const text = isFallback ? t("Paging the fallback: {names}.", { names }) : t("Paging {names}.", { names });
  say({ text, bad: missing.length > 0, details: missing.map(reasonOf) });
}

/** @param {import("./actions.js").Action} action `page` or `escalate` @param {import("./model/alarm_set.js").Row[]} alarms */
export function askToPassOn({ name, label }, [alarm, ...others]) {
  if (!alarm || others.length) {
    say({ text: t("Select one alarm for this action."), bad: true });
    return;
  }
  const message = { type: "string", description: t("A note for whoever is paged.") };
  const schema = name === "page" ? { properties: { to: recipientsField(), message }, required: ["to"] } : { properties: { message } };
  ask(label, schema, (body) => sendPage(`/api/v1/alarms/${encodeURIComponent(alarm._id)}/${name}`, body), {
    subject: alarm._id,
    button: t("Send the page"),
  });
}

/** A button that opens an alarm in order to page somebody. */
export function PageButton() {
  const route = operation("POST", PAGES);
  const schema = { properties: { ...route?.body?.properties, to: recipientsField() }, required: ["to", "message"] };
  const askForPage = () => ask(t("Page somebody"), schema, (body) => sendPage(PAGES, body), { button: t("Send the page") });
  return may(route) && html`<button onClick=${askForPage}>${t("Page somebody")}</button>`;
}
