/** The result of a computed metric. */
import { html } from "../base/html.js";
import { locale, t } from "../base/text.js";
import { State } from "../ui/format.js";

/** @param {{result: Record<string, any> | null, unit?: string}} props */
export function Result({ result, unit = "" }) {
  if (!result) return t("Not evaluated yet.");
  if (result.value === null) return html`${t("No data")} <small>${result.output.replace(/^.*? has no value: /, "")}</small>`;
  return html`<${State} state=${result.state} /> <b>${result.value.toLocaleString(locale(), { maximumSignificantDigits: 6 })} ${unit}</b>`;
}
