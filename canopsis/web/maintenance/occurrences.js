/** Changes or deletes one period of a repeating window, that period and all later ones, or the whole series. */
import { call } from "../base/api.js";
import { inWords } from "../base/days.js";
import { t } from "../base/text.js";
import { choose, confirm } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { reportWarnings } from "../rules/warnings.js";
import { complain } from "../ui/toast.js";
import { askForChange, edit, placeOfWindow } from "./form.js";
import { nameOf } from "./periods.js";

/** @typedef {import("./preview.js").Window} Window */
/** @typedef {{start: number, stop: number}} Occurrence */

/** @param {number} seconds */
const isoTime = (seconds) => new Date(seconds * 1000).toISOString();

/**
 * Returns the period that the user has clicked in the calendar, or else the running or next one.
 * @param {Window} window @param {string} [clicked] `START-STOP` @returns {Occurrence | null}
 */
export function findOccurrence(window, clicked = "") {
  const [start, stop] = clicked.split("-").map(Number);
  if (!window.rrule) return null;
  return start && stop ? { start, stop } : window.next;
}

/**
 * @param {string} title @param {Occurrence} occurrence
 * @param {{part: (withLater: boolean) => unknown, all: () => unknown}} actions
 */
function askForExtent(title, occurrence, { part, all }) {
  choose(title, t("This window repeats. This occurrence is {period}.", { period: inWords(occurrence) }), [
    { label: t("This occurrence"), run: () => part(false) },
    { label: t("This and later ones"), run: () => part(true) },
    { label: t("All occurrences"), run: all },
  ]);
}

/** @param {EditedItem} series @param {Record<string, unknown>} body @returns {Promise<Window[]>} */
const split = async (series, body) => (await call("POST", `${series.path}/split`, { body, headers: series.precondition })).data;

/** @param {Window} window @param {Occurrence | null} occurrence @param {(id: string) => void} changed gets the window to show */
export function askToEdit(window, occurrence, changed) {
  const all = () => edit(window, () => changed(window.id)).catch(complain);
  if (!occurrence) return all();
  const times = { start: isoTime(occurrence.start), stop: isoTime(occurrence.stop) };
  const part = (/** @type {boolean} */ withLater) => {
    const series = new EditedItem(placeOfWindow(window.id), window, (stored) => ({ timezone: "UTC", ...stored, ...times }));
    const save = async (/** @type {Window} */ replacement) => {
      const [saved] = await split(series, { start: times.start, with_later: withLater, replacement });
      reportWarnings(saved);
      changed(saved.id);
    };
    const now = Date.now() / 1000;
    const replacesNow = withLater ? window.active && occurrence.start <= now : occurrence.start <= now && now < occurrence.stop;
    const title = `${withLater ? t("This and later ones") : t("This occurrence")}: ${nameOf(window)}`;
    const omit = withLater ? [] : ["rrule", "exceptions"];
    return askForChange(series, save, { title, omit, isRunning: replacesNow, subject: `${window.id} ${times.start}` }).catch(complain);
  };
  return askForExtent(`${t("Edit")}: ${nameOf(window)}`, occurrence, { part, all });
}

/** @param {Window} window @param {Occurrence | null} occurrence @param {() => void} deleted */
export function askToDelete(window, occurrence, deleted) {
  const series = new EditedItem(placeOfWindow(window.id), window);
  const name = nameOf(window);
  const text = window.active && t("It is in progress. The alarms that it mutes will notify again.");
  const all = () => confirm(t("Delete {name} with all its periods?", { name }), () => call("DELETE", series.path).then(deleted), { text });
  if (!occurrence) return all();
  const part = (/** @type {boolean} */ withLater) => {
    const values = { name, period: inWords(occurrence) };
    const title = withLater ? t("Delete {name} from {period} on?", values) : t("Delete {name} for {period}?", values);
    const body = { start: isoTime(occurrence.start), with_later: withLater };
    const remove = () => call("POST", `${series.path}/split`, { body }).then(deleted);
    const endsRunning = withLater ? occurrence.start <= window.next?.start : occurrence.start === window.next?.start;
    confirm(title, remove, { text: endsRunning && text });
  };
  return askForExtent(t("Delete {id}?", { id: name }), occurrence, { part, all });
}
