/** The form of an incident update. */
import { operation, resolved } from "../base/document.js";
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";

/** @typedef {Record<string, any>} Item */

/**
 * Returns the schema of a choice among the services of a page, by their public names.
 * @param {Item} page
 */
export function serviceChoice(page) {
  const labels = new Map(page.services.map((/** @type {Item} */ each) => [each.business_service, each.name]));
  return { title: "Service", enum: [...labels.keys()], "x-labels": labels };
}

/** @param {{input: Item}} props */
export const MessageInput = ({ input }) => html`<textarea rows="4" ...${input}></textarea>`;

/** @param {Item} page */
export function updateSchema(page) {
  const { title, message, services } = operation("POST", "/api/v1/status-pages/{rule_id}/updates")?.body?.properties ?? {};
  const { state } = resolved(resolved(services).items).properties;
  const items = {
    required: ["business_service"],
    properties: { business_service: serviceChoice(page), state: { ...state, enum: ["outage", "degraded", "maintenance", "operational"] } },
  };
  return {
    required: ["title", "phase", "message"],
    properties: {
      title: { ...title, description: "" },
      phase: { enum: ["investigating", "identified", "monitoring", "resolved"] },
      message: { ...message, "x-control": MessageInput },
      services: { type: "array", default: [], items, "x-item": { title: "Service {number}", label: "Add an affected service" } },
    },
  };
}

/**
 * Opens the dialog that publishes an update on a page.
 * @param {Item} page @param {Item} value what the form starts with @param {(update: Item) => Promise<unknown>} send
 * @param {{heading?: string, isResolved?: boolean, subject?: string}} [options] `isResolved`: the page shows the incident as resolved
 */
export function askForUpdate(page, value, send, { heading = value.title || t("New incident"), isResolved = false, subject } = {}) {
  // A form omits an empty list, which the API would read as "the same services as before".
  const publish = (/** @type {Item} */ update) => send({ services: [], ...update });
  const effect = page.subscriptions
    ? t("This appears on {title} at once, and its subscribers get it by mail. A mail cannot be recalled.", page)
    : t("This appears on {title} at once. No mail is sent.", page);
  const summary = (/** @type {Item} */ { phase }) =>
    isResolved && phase !== "resolved" ? `${t("The page shows this incident as resolved. Any other phase reopens it.")} ${effect}` : effect;
  const schema = { ...updateSchema(page), "x-summary": summary };
  ask(heading, schema, publish, { value: { phase: "investigating", ...value }, subject, button: t("Publish") });
}
