/** Warnings about the people whose user is disabled or deleted, while rotas, teams or rules still name them. */
import { ITEM_KINDS } from "../base/directory.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { labelOf } from "../base/references.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";

/** @typedef {{kind: string, id: string}} Dependent */
/** @typedef {{name: string, user: string, state: string, used_by: Dependent[]}} InactiveContact */

const REFRESH_MS = 60_000;

/** Give it a new `key` to load the warnings again. */
export function InactiveContacts() {
  const { page } = usePage("/api/v1/inactive-contacts", {}, REFRESH_MS);
  if (!page?.data.length) return "";
  return html`<ul class="problems inactive-contacts" role="alert" tabindex="0">${page.data.map(warning)}</ul>`;
}

/** @param {any} contact */
function warning(contact) {
  const { name, user, state, used_by } = /** @type {InactiveContact} */ (contact);
  const cause = {
    deleted: t("{name} is not notified: the user {user} is deleted.", { name, user }),
    disabled: t("{name} is not notified: the user {user} is disabled.", { name, user }),
    removed: t("{name} is not notified: the directory no longer admits the user {user}.", { name, user }),
    "no-role": t("{name} is not notified: the user {user} has lost the last role.", { name, user }),
  }[state];
  const links = used_by.map(
    ({ kind, id }, index) =>
      html`${index ? ", " : " "}<a href=${link({ screen: ITEM_KINDS[kind].screen, item: id })} onClick=${follow}>${ITEM_KINDS[kind].text(labelOf(kind, id))}</a>`,
  );
  return html`<li><b>${cause}</b> ${t("This affects:")}${links}<p>${t("Replace the contact there, or restore the user.")}</p></li>`;
}
