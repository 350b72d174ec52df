/** Loads the periods of windows, day by day. */
import { get } from "../base/api.js";
import { useState } from "../base/html.js";
import { useLoaded } from "../base/loading.js";

/** @typedef {import("../base/days.js").Day} Day */
/** @typedef {import("../base/days.js").Span & {window: string, type: string, reason: string, description: string}} Period */
/** @typedef {Record<string, {periods: Period[], exact: boolean}>} Agenda by the name of the day; it lacks those not yet loaded */

const PERIODS = "/api/v1/maintenance-periods";
const AT_ONCE = 5000;
const OF_A_DAY = 500;

/**
 * Returns the id of the repeating window that a window belongs to, or else its own.
 * When a period is ended early, the API keeps its elapsed part as a window with the id `SERIES.START`.
 * @param {string} id
 */
export const seriesOf = (id) => id.replace(/\.\d{8}T\d{4}Z$/, "");

/** @param {{reason?: string, description?: string, window?: string, id?: string}} of a window or a period */
export const nameOf = (of) => of.reason || of.description || of.window || of.id || "";

/**
 * Yields an agenda as it grows. The API cuts a long answer off at its end, so the days after the cut are asked one by one.
 * @param {Day[]} days @param {AbortSignal} signal
 */
async function* read(days, signal) {
  const all = await get(PERIODS, { from: days[0]?.start, to: days.at(-1)?.stop, limit: AT_ONCE }, signal);
  const cut = all.exact === false && days.length > 1 ? all.data.at(-1).start : Infinity;
  const on = (/** @type {Day} */ day) => all.data.filter((/** @type {Period} */ each) => each.start < day.stop && (each.stop ?? Infinity) > day.start);
  /** @type {Agenda} */
  let agenda = Object.fromEntries(days.filter((day) => day.stop <= cut).map((day) => [day.name, { periods: on(day), exact: all.exact !== false || days.length > 1 }]));
  yield agenda;
  for (const day of days.filter((each) => each.stop > cut)) {
    const { data, exact } = await get(PERIODS, { from: day.start, to: day.stop, limit: OF_A_DAY }, signal);
    agenda = { ...agenda, [day.name]: { periods: data, exact: exact !== false } };
    yield agenda;
  }
}

/** @param {Day[]} days @returns {[Agenda, () => void, string]} the agenda, what loads it again, and the error of a failed request */
export function useAgenda(days) {
  const [agenda, setAgenda] = useState(/** @type {Agenda} */ ({}));
  const load = async (/** @type {AbortSignal} */ signal) => {
    for await (const found of read(days, signal)) setAgenda(found);
  };
  const { error, reload } = useLoaded(load, [days[0]?.name, days.length]);
  return [agenda, reload, error];
}
