/** How the alarm list is shown. */
import { filterOf } from "../../base/route.js";
import { isFolded } from "../causes/folding.js";
import { DEFAULT_SORT } from "./sorting.js";

/**
 * @typedef {object} ListOptions
 * @property {string} sort
 * @property {string} groupBy the field that rows are grouped by, or ""
 * @property {boolean} isFolded followers are shown under the line of their cause
 * @property {boolean} isUnfiltered the list has all open alarms
 * @property {boolean} hasStandIns the followers of a cause that is not listed share one line
 * @property {boolean} hidesHeld alarms that are in maintenance or delayed have no row
 * @property {boolean} alwaysMoves rows come and go even while the user works in the list
 */

/**
 * Returns the options for an address.
 * @param {import("../../base/route.js").State} address
 * @param {{hasScope?: boolean, alwaysMoves?: boolean}} [user] with `hasScope`, they may not see every cause
 * @returns {ListOptions}
 */
export function optionsOf(address, { hasScope = false, alwaysMoves = false } = {}) {
  const { sort = DEFAULT_SORT, fold: _, ...filter } = filterOf(address);
  const isBoard = Boolean(address.board);
  const asksForHeld = Boolean(filter.maintenance || filter.window || filter.pending);
  return {
    sort,
    groupBy: address.by ?? "",
    isFolded: isFolded(address),
    isUnfiltered: Object.entries(filter).every(([name, value]) => name === "show" && value === "open"),
    hasStandIns: (filter.unhandled === "true" || hasScope) && !filter.cause,
    hidesHeld: isBoard && !asksForHeld,
    alwaysMoves: alwaysMoves || isBoard,
  };
}
