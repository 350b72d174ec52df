/** Time zones, and what their clocks show. */
import { me } from "./me.js";

export const ownZone = () => Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Returns the zone that a form proposes for hours. */
export const siteZone = () => me.value?.site_timezone || ownZone();

export const zones = () => [...new Set(["UTC", .../** @type {any} */ (Intl).supportedValuesOf("timeZone")])];

/**
 * Returns a moment as the clocks of a zone show it, such as 2026-05-01T22:00. Throws RangeError for an unknown zone.
 * @param {number | string | Date} moment @param {string} [timeZone] the browser's by default
 */
export function localTime(moment, timeZone) {
  // Sweden writes times as ISO 8601 does.
  return new Date(moment).toLocaleString("sv-SE", { timeZone }).replace(" ", "T").replace(/:00$/, "");
}
