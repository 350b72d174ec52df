/** The contacts and logins that may be one person. One click joins them, or records that they are two people. */
import { post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { complain } from "../ui/toast.js";

/** @typedef {Record<string, any>} Pair */

const PAIRS = "/api/v1/people-pairs";

const DOUBTS = [
  { name: null, label: "They have the same mail address." },
  { name: "other-address", label: "They have the same name, but not the same mail address." },
  { name: "shared-address", label: "Somebody else has their mail address too." },
  { name: "other-name", label: "They have the same mail address, but different names." },
  { name: "unverified", label: "The login provider has not verified their mail address." },
  { name: "second-contact", label: "They have the same mail address, but the login already has a contact." },
  { name: "other-login", label: "They have the same mail address, but the contact is meant for another login." },
  { name: "disabled", label: "The login is disabled, so joining them stops the contact's pages." },
  { name: "rights", label: "Joining them limits the Acknowledge links in the contact's pages to the rights of the login." },
];

/** @param {string} name @param {string[]} details */
function withDetails(name, ...details) {
  const shown = details.filter((detail) => detail && detail !== name);
  return shown.length ? `${name} (${shown.join(", ")})` : name;
}

/** @param {{decided: () => void}} props */
export function Pairs({ decided }) {
  /** @type {Pair[]} */
  const pairs = usePage(PAIRS).page?.data ?? [];
  if (!pairs.length) return "";
  const row = (/** @type {Pair} */ { contact, contact_name, contact_mail, login, login_name, login_mail, doubt }) => {
    const decide = (/** @type {boolean} */ same) => post(PAIRS, { contact, login, same }).then(decided, complain);
    const values = { login: withDetails(login, login_name, login_mail), name: withDetails(contact_name, contact_mail) };
    return html`<li><b>${t("Does the login {login} belong to {name}?", values)}</b>
      <p>${t(DOUBTS.find(({ name }) => name === doubt)?.label ?? "")}</p>
      ${
        may(operation("POST", PAIRS)) &&
        html`<div class="actions"><button onClick=${() => decide(true)}>${t("One person")}</button>
          <button onClick=${() => decide(false)}>${t("Two people")}</button></div>`
      }</li>`;
  };
  return html`<section class="people-pairs" aria-label=${t("People who may exist twice")} tabindex="0">
    <ul class="problems">${pairs.map(row)}</ul></section>`;
}
