/** Text with a copy button. */
import { html, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { complain } from "./toast.js";

/** @param {{text: string}} props */
export function Copied({ text }) {
  const [copied, setCopied] = useState(false);
  const copy = () => copyText(text).then(() => setCopied(true), complain);
  return html`<div class="code"><pre tabindex="0">${text}</pre><button onClick=${copy}>${t(copied ? "Copied" : "Copy")}</button></div>`;
}

/**
 * Copies a text. A page that came without TLS has no clipboard but the old way.
 * @param {string} text
 */
async function copyText(text) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const field = document.createElement("textarea");
  field.value = text;
  (document.querySelector("dialog[open]") ?? document.body).append(field);
  field.select();
  document.execCommand("copy");
  return field.remove();
}

/**
 * Has the browser save a text as a file.
 * @param {string} name @param {string} text @param {string} [type]
 */
export function download(name, text, type = "application/json") {
  const address = URL.createObjectURL(new Blob([text], { type }));
  Object.assign(document.createElement("a"), { href: address, download: name }).click();
  URL.revokeObjectURL(address);
}
