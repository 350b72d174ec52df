/** The field for the weekly hours of a rota's layer or of a rule, with the usual ones a click away. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";

const USUAL_HOURS = [
  { text: "Mon-Fri", label: "Working days" },
  { text: "Mon-Fri 09:00-18:00", label: "Office hours" },
  { text: "18:00-09:00", label: "Nights" },
  { text: "Sat,Sun", label: "Weekends" },
];

/** @param {{input: Record<string, any>, change: (given: string) => void}} props */
export function HoursInput({ input, change }) {
  /** @type {string[]} */
  const lines = input.value.split("\n").filter(Boolean);
  const offer = (/** @type {{text: string, label: string}} */ { text, label }) =>
    !lines.includes(text) && html`<button type="button" onClick=${() => change([...lines, text].join("\n"))}>${t(label)}</button>`;
  return html`<textarea ...${input} rows=${Math.max(2, lines.length)} class="lines" spellcheck="false"></textarea>
    <div class="offered" role="group" aria-label=${t("Suggestions")}>${USUAL_HOURS.map(offer)}</div>`;
}
