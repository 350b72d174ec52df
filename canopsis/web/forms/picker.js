/** Chooses one item by its name, for a field that refers to it. */
import { useDirectory } from "../base/directory.js";
import { html, useState } from "../base/html.js";
import { acceptsOtherNames, choicesOf, labelOf } from "../base/references.js";
import { t } from "../base/text.js";

/**
 * @param {{input: Record<string, any>, target: string, change: (given: string) => void, others?: string[], except?: string[]}} props
 *   `others` are names in use that no item declares, and `except` has the ids not to offer
 */
export function Picker({ input, target, change, others = [], except = [] }) {
  useDirectory();
  const declared = choicesOf(target).filter(({ value }) => !except.includes(value));
  const isDeclared = (/** @type {string} */ id) => declared.some((choice) => choice.value === id);
  const undeclared = [...new Set([...others, input.value])].filter((id) => id && !isDeclared(id));
  const choices = [...declared, ...undeclared.map((id) => ({ value: id, label: labelOf(target, id) }))];
  if (acceptsOtherNames(target)) return html`<${NameInput} input=${input} choices=${choices} change=${change} />`;
  return html`<select ...${input}><option value="">${t("(none)")}</option>
    ${choices.map(({ value, label }) => html`<option key=${value} value=${value}>${label}</option>`)}</select>`;
}

/** @param {{input: Record<string, any>, choices: import("../base/references.js").Choice[], change: (given: string) => void}} props */
function NameInput({ input, choices, change }) {
  // While somebody types, an id that happens to match must not turn into its name.
  const [typed, setTyped] = useState(/** @type {string | null} */ (null));
  const type = (/** @type {any} */ { currentTarget: { value: text } }) => {
    setTyped(text);
    change(choices.find(({ label }) => label === text)?.value ?? text);
  };
  const shown = typed ?? choices.find(({ value }) => value === input.value)?.label ?? input.value;
  return html`<input ...${input} value=${shown} onInput=${type} list="${input.id}-names" autocomplete="off" />
    <datalist id="${input.id}-names">${choices.map(({ label }) => html`<option value=${label} />`)}</datalist>`;
}
