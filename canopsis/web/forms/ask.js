/** Dialogs that ask with a form. */
import { html } from "../base/html.js";
import { route } from "../base/route.js";
import { t } from "../base/text.js";
import { open } from "../ui/dialog.js";
import { Form } from "./form.js";
import { fetchEffect, PagingEffect, runConfirmed } from "./paging_effect.js";

/**
 * Asks for what a call takes, and does it; what it refuses is told beside the field.
 * @param {string} title
 * @param {import("../base/document.js").Schema} schema
 * @param {((given: Record<string, any>, submittedAt: number) => Promise<unknown>) | null} act
 * @param {{value?: Record<string, any>, button?: string, check?: (given: Record<string, any>) => Promise<unknown>,
 *   preview?: (given: Record<string, any>) => Promise<any>, effect?: (given: Record<string, any>) => Promise<any>,
 *   request?: (given: Record<string, any>) => any,
 *   edited?: import("./edited_item.js").EditedItem, skipsUnchanged?: boolean, subject?: string}} [options] those of a form;
 *   `subject` identifies what it is about, if the title and the open item do not
 */
export function ask(title, schema, act, { subject, ...options } = {}) {
  if (options.edited) options.edited.schema = schema;
  const formKey = formKeyOf(title, subject ?? options.edited?.path);
  open(title, (done) => html`<${Form} schema=${schema} act=${act} done=${done} formKey=${formKey} ...${options} />`);
}

/**
 * Returns the key under which a form's unsaved changes are kept. They must never be restored for another item.
 * @param {string} title @param {string} [subject]
 */
export const formKeyOf = (title, subject = `${route.value.screen} ${route.value.item}`) => `${title} ${subject}`;

/**
 * Asks what an action is to apply to.
 * @param {string} title @param {string} question @param {{label: string, run: () => unknown}[]} choices
 */
export function choose(title, question, choices) {
  open(title, (close) => {
    const button = (/** @type {(typeof choices)[number]} */ { label, run }) => {
      const pick = () => {
        close();
        run();
      };
      return html`<button onClick=${pick}>${label}</button>`;
    };
    return html`<div><p>${question}</p><div class="actions">${choices.map(button)}</div>
      <footer><button class="quiet" onClick=${close}>${t("Cancel")}</button></footer></div>`;
  });
}

/**
 * Asks whether something is to be done that cannot be taken back.
 * @param {string} title @param {() => Promise<unknown>} act
 * @param {{text?: any, button?: string}} [options] `text` says what will happen, unless the title does
 */
export const confirm = (title, act, options = {}) =>
  ask(title, { properties: {}, "x-summary": () => options.text }, act, { button: options.button });

/**
 * Asks whether something is to be deleted, and shows what that does to paging.
 * @param {string} title @param {() => Promise<unknown>} remove
 * @param {{path: string, text?: any}} options `path` is what `remove` deletes
 */
export async function confirmDeletion(title, remove, { path, text }) {
  const request = { method: "DELETE", path };
  const effect = await fetchEffect(request);
  const details = (text || effect) && html`${text}<${PagingEffect} effect=${effect} />`;
  confirm(title, effect ? () => runConfirmed(request, remove) : remove, { text: details });
}
