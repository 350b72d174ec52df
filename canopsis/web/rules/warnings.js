/** The warnings of a saved rule: conditions that name a field which does not exist, and parts of messages that failed. */
import { html } from "../base/html.js";
import { t } from "../base/text.js";
import { say } from "../ui/toast.js";

/** @typedef {{warnings?: string[]} | undefined} SavedRule */

const headline = () => t("The rule is saved, but a condition names a field that does not exist. Edit the rule to correct it.");

/** @param {SavedRule} rule */
export function reportWarnings(rule) {
  if (rule?.warnings?.length) say({ text: headline(), details: rule.warnings, bad: true });
}

/** @param {{rule: SavedRule}} props */
export function RuleWarnings({ rule }) {
  if (!rule?.warnings?.length) return null;
  return html`<p class="error">${t("This rule has warnings. Correct it if necessary, then save it again.")}</p>${rule.warnings.map((warning) => html`<p lang="en">${warning}</p>`)}`;
}
