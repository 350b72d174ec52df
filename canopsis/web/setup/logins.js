/** Makes the passwords of new logins, and shows them once. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { formKeyOf } from "../forms/ask.js";
import { Form } from "../forms/form.js";
import { open } from "../ui/dialog.js";

/** @typedef {{name: string, id: string, password: string}} Login */

/** 32 characters that are hard to confuse, so each stands for five random bits. */
const ALPHABET = "abcdefghijkmnpqrstuvwxyz23456789";
const PASSWORD_LENGTH = 20;

export const makePassword = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(PASSWORD_LENGTH)), (byte) => ALPHABET[byte % ALPHABET.length]).join("");

/**
 * Opens a form, and afterwards shows the passwords of the logins that it has created.
 * @param {string} title @param {import("../base/document.js").Schema} schema
 * @param {(given: Record<string, any>) => Promise<Login[]>} act
 * @param {{value?: Record<string, any>, logins?: Login[]}} [options] `logins` are shown even if the form is cancelled
 */
export function askWithLogins(title, schema, act, options = {}) {
  let created = options.logins ?? [];
  const save = async (/** @type {Record<string, any>} */ given) => {
    created = await act(given);
  };
  const formKey = formKeyOf(title, "");
  open(title, (close) => {
    const done = () => (created.length ? showLogins(created) : close());
    return html`<${Form} schema=${schema} act=${save} done=${done} value=${options.value} formKey=${formKey} button=${t("Save")} />`;
  });
}

/** @param {Login[]} logins */
function showLogins(logins) {
  const row = (/** @type {Login} */ { name, id, password }) =>
    html`<tr><td>${name}</td><td>${id}</td><td><code>${password}</code></td></tr>`;
  open(
    t("New logins"),
    (close) => html`<div class="logins"><p>${t("Give each person their password now. It will not be shown again.")}</p>
      <table><thead><tr>${[t("Person"), t("Login"), t("Password")].map((title) => html`<th scope="col">${title}</th>`)}</tr></thead>
        <tbody>${logins.map(row)}</tbody></table>
      <footer><button class="main" onClick=${close}>${t("Done")}</button></footer></div>`,
  );
}
