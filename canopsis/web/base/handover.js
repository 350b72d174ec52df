/** The start that forms propose for a rota. */
import { dayOf } from "./days.js";
import { localTime } from "./zones.js";

/**
 * Returns last Monday at 09:00 as a local time, so that a new layer has somebody at once.
 * @param {string} zone
 */
export function lastHandover(zone) {
  const now = new Date(localTime(Date.now(), zone));
  const monday = dayOf(now, -((now.getDay() + 6) % 7));
  return `${new Date(`${monday.name}T09:00`) <= now ? monday.name : dayOf(now, -7).name}T09:00`;
}
