/** Before an item is deleted, shows what names it and offers a replacement. */
import { call, get } from "../base/api.js";
import { ITEM_KINDS, loadDirectory } from "../base/directory.js";
import { affectsPaging, operation, pathOfOne, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask, confirm, confirmDeletion } from "../forms/ask.js";

/** @typedef {Record<string, any>} Item */

const CONTACTS = "/api/v1/contacts";

/** @type {Record<string, (item: Item, remove: () => Promise<unknown>) => Promise<void>>} by the path of their list */
const OWN_QUESTIONS = {
  "/api/v1/business-services": ({ id, name }, remove) => {
    const title = t("Delete {name}? Its past SLA figures stay.", { name: name || id });
    return askToRemove({ list: "/api/v1/business-services", name: name || id, ids: [id], needsReplacement: true, title }, remove);
  },

  "/api/v1/revoked-keys": async ({ name }, remove) =>
    confirm(t("Delete {id}?", { id: name }), remove, { text: t("The key stays revoked, but posts with it no longer raise an alarm.") }),

  "/api/v1/status-pages": async ({ title }, remove) =>
    confirm(t("Delete {id}?", { id: title }), remove, { text: t("Its incident updates, its subscribers and its link are lost.") }),

  "/api/v1/users": async ({ id, full_name, connected_tools }, remove) => {
    const { contacts } = await loadDirectory();
    const contactIds = contacts.filter((contact) => (contact.user || contact.id) === id).map((contact) => contact.id);
    const path = placeOf(pathOfOne("/api/v1/users"), id);
    return askToRemove(
      { list: CONTACTS, path, name: full_name || id, ids: contactIds, needsReplacement: false, tools: connected_tools },
      remove,
    );
  },
};

/**
 * Asks before an item is deleted. If it is in use, the dialog lists the uses and asks what takes its place.
 * @param {string} list the path of its list @param {Item} item @param {() => Promise<unknown>} remove
 */
export function askToDelete(list, item, remove) {
  const name = item.name || item.title || item.id;
  return OWN_QUESTIONS[list]?.(item, remove) ?? askToRemove({ list, name, ids: [item.id], needsReplacement: true }, remove);
}

const cutOffText = () => t("Without this login, these tools are cut off. Give each its own account under Tools.");

/**
 * @param {{list: string, name: string, ids: string[], needsReplacement: boolean, path?: string, tools?: string[], title?: string}} item
 *   `path` is what `remove` deletes, if that is not the first of `ids`
 * @param {() => Promise<unknown>} remove
 */
async function askToRemove({ list, name, ids, needsReplacement, path, tools = [], title = t("Delete {id}?", { id: name }) }, remove) {
  const deletedPath = path ?? placeOf(pathOfOne(list), ids[0]);
  const usesPath = `${list}/{rule_id}/references`;
  const paths = may(operation("GET", usesPath)) ? ids.map((id) => placeOf(usesPath, id)) : [];
  const uses = (await Promise.all(paths.map((path) => get(path)))).flatMap((page) => page.data);
  const cutOff = tools.length > 0 && html`<p class="error">${cutOffText()}</p><ul>${tools.map((tool) => html`<li>${tool}</li>`)}</ul>`;
  if (!uses.length) return confirmDeletion(title, remove, { path: deletedPath, text: cutOff });

  const replacing = operation("PUT", usesPath);
  const heading = list === CONTACTS ? { title: "Who takes over" } : { title: "Replace it with" };
  const replacement = { ...replacing?.body?.properties.replacement, ...heading, description: "", "x-except": ids };
  const summary = () => html`${cutOff}<p>${t("{name} is still named in:", { name })}</p>
    <ul>${uses.map((use) => html`<li>${ITEM_KINDS[use.kind]?.text(use.name || "…")}</li>`)}</ul>`;
  // At a retry, the first attempt may have deleted the item.
  const ignoreMissing = (/** @type {import("../base/api.js").Problem} */ error) => error.status === 404 || Promise.reject(error);
  const replaceAndRemove = async (/** @type {Item} */ body) => {
    for (const path of body.replacement ? paths : []) await call("PUT", path, { body }).catch(ignoreMissing);
    await remove();
  };
  const properties = may(replacing) ? { replacement } : {};
  const required = needsReplacement ? Object.keys(properties) : [];
  const request = (/** @type {Item} */ body) => {
    if (body.replacement) return { method: "PUT", path: paths[0], body };
    return needsReplacement ? null : { method: "DELETE", path: deletedPath };
  };
  return ask(
    title,
    { properties, required, "x-summary": summary },
    replaceAndRemove,
    affectsPaging("DELETE", deletedPath) ? { request } : {},
  );
}
