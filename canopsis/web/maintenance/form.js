/** The form that plans or changes a window. */
import { call, post } from "../base/api.js";
import { dayNamed } from "../base/days.js";
import { operation, pathOfOne, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { scheduleOf } from "../forms/schedule.js";
import { replayOption } from "../rules/replay.js";
import { reportWarnings } from "../rules/warnings.js";
import { complain, say } from "../ui/toast.js";
import { nameOf } from "./periods.js";
import { previewOf, WINDOWS } from "./preview.js";

/** @typedef {import("./preview.js").Window} Window */

const USUAL = ["hosts", "pattern", "reason", "start", "stop", "timezone", "rrule", "exceptions", "type", "excuses_downtime"];
const RARE = ["entities", "business_services", "with_members", "requested_by", "description", "id", "priority", "enabled"];
const FOLD = { title: "More options", shownWith: ["entities", "business_services"] };
const ID = { label: "A name for scripts and files; empty: the site makes one." };
const EVENING = "22:00";
const TWO_HOURS = 7_200_000;

export const mayPlan = () => may(operation("POST", WINDOWS));

/** @param {string} id */
export const placeOfWindow = (id) => placeOf(pathOfOne(WINDOWS), id);

/**
 * Returns the schema of a form with these fields of a window.
 * @param {string[]} names @param {string[]} [first] these come first, and are not folded
 */
export async function windowForm(names, first = []) {
  const body = operation("POST", WINDOWS)?.body ?? {};
  // Without a condition, the form opens without a request. Keys that are typed before it opens would act as shortcuts.
  const pattern = [...first, ...names].includes("pattern") ? await loadPatternField(body) : {};
  const known = { ...body.properties, ...scheduleOf(body.properties), pattern, id: { type: "string", default: "", description: ID.label } };
  return { "x-fold": FOLD, properties: Object.fromEntries([...first, ...names].map((name) => [name, { ...known[name], "x-folded": RARE.includes(name) && !first.includes(name) }])) };
}

/** @param {import("../base/document.js").Schema} body */
async function loadPatternField(body) {
  const { formOf } = await import("../lists/rules.js");
  return (await formOf(WINDOWS, body)).properties.pattern;
}

/**
 * Saves a new window, and offers to take it back. Throws Problem.
 * @param {Window} window @param {() => void} [changed]
 */
export async function create(window, changed = () => {}) {
  const [made] = (await post(WINDOWS, window)).data;
  const undo = () => void call("DELETE", placeOfWindow(made.id)).then(changed, complain);
  say({ text: t("Maintenance saved: {name}", { name: nameOf(made) }), undo: may(operation("DELETE", pathOfOne(WINDOWS))) ? undo : undefined });
  reportWarnings(made);
  changed();
}

/**
 * Asks for a new window: two hours from now, or on the evening of another day.
 * @param {import("../base/days.js").Day} day @param {() => void} changed @param {Window} [covers] what the form begins with
 */
export async function plan(day, changed, covers = {}) {
  const start = day.name === dayNamed().name ? new Date().setSeconds(0, 0) : Date.parse(`${day.name}T${EVENING}`);
  const value = { ...covers, start: new Date(start).toISOString(), stop: new Date(start + TWO_HOURS).toISOString() };
  ask(t("Plan maintenance"), await windowForm([...USUAL, ...RARE], Object.keys(covers)), (given) => create(given, changed), { value, subject: JSON.stringify([day.name, covers]), button: t("Save"), effect: previewOf, ...replayOption(WINDOWS) });
}

/** @param {Window} window @param {() => void} changed */
export function edit(window, changed) {
  const edited = new EditedItem(placeOfWindow(window.id), window);
  const save = async (/** @type {Window} */ given) => {
    reportWarnings((await edited.save(given)).data[0]);
    changed();
  };
  return askForChange(edited, save, { title: `${t("Edit")}: ${nameOf(window)}`, isRunning: window.active });
}

/**
 * Opens the form of a stored window, or of some of its periods.
 * @param {EditedItem} edited @param {(given: Window) => Promise<void>} save
 * @param {{title: string, isRunning: boolean, omit?: string[], subject?: string}} options `omit` has the fields to leave out
 */
export async function askForChange(edited, save, { title, isRunning, omit = [], subject }) {
  const schema = await windowForm([...USUAL, ...RARE].filter((name) => name !== "id" && !omit.includes(name)));
  const warning = isRunning && html`<p class="error">${t("This ends the period that is in progress. The alarms that it mutes will notify again.")}</p>`;
  const effect = (/** @type {Window} */ given) => previewOf({ ...given, id: edited.data.id }, warning);
  ask(title, schema, save, { edited, subject, button: t("Save"), effect, ...replayOption(WINDOWS, edited.data.id) });
}
