/** Ignores the second click of a double click if the first one has started a write. */
import { countStartedWrites } from "../base/writes.js";

/** Installs the guard. By the second click, the button may have turned into its opposite, or a closed dialog may have uncovered another. */
export function guardAgainstDoubleClicks() {
  let writesAtFirstClick = 0;
  const guard = (/** @type {MouseEvent} */ event) => {
    if (event.detail <= 1) {
      writesAtFirstClick = countStartedWrites();
    } else if (countStartedWrites() > writesAtFirstClick) {
      event.preventDefault();
      event.stopPropagation();
    }
  };
  addEventListener("click", guard, { capture: true });
}
