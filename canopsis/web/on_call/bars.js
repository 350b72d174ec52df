/** The coming shifts of a rota as coloured bars. */
import { get } from "../base/api.js";
import { inWords } from "../base/days.js";
import { placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { useLoaded } from "../base/loading.js";
import { t } from "../base/text.js";
import { ROTA } from "./forms.js";

/** @typedef {import("./rota.js").Shift} Shift */

const COLOURS = 8;
const SECONDS = 14 * 86_400;

/** @type {Map<string, number>} */
const colours = new Map();

/**
 * Returns the class that gives a shift the colour of its person. People get colours in the order in which they appear.
 * @param {Shift} shift
 */
export function colourOf({ names: [name] }) {
  if (name === undefined) return "";
  if (!colours.has(name)) colours.set(name, colours.size % COLOURS);
  return `person-${colours.get(name)}`;
}

/** @param {Shift} shift */
export const shiftName = ({ names, reason }) => names[0] ?? (reason === "gap" ? t("Nobody") : t("Outside the hours"));

/** @param {{rota: string, revision: number}} props a new `revision` reads the shifts again */
export function ShiftBars({ rota, revision }) {
  const load = async (/** @type {AbortSignal} */ signal) => {
    const now = Math.floor(Date.now() / 1000);
    /** @type {{data: Shift[]}} */
    const { data } = await get(`${placeOf(ROTA, rota)}/shifts`, { from: now, to: now + SECONDS }, signal);
    return data.map((shift) => ({ ...shift, start: Math.max(shift.start, now), stop: Math.min(shift.stop, now + SECONDS) }));
  };
  const shifts = useLoaded(load, rota, { revision }).value ?? [];
  const bar = (/** @type {Shift} */ shift) => {
    const name = shiftName(shift);
    return html`<span class="${colourOf(shift)} ${shift.reason}" style=${{ flexGrow: shift.stop - shift.start }} title=${`${name}: ${inWords(shift)}`}>${name}</span>`;
  };
  return html`<div class="shift-bars" role="img" aria-label=${t("Next two weeks")}>${shifts.map(bar)}</div>`;
}
