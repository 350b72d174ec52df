/** What people arrange for their own shifts: handing one over, absences and reminders. */
import { call, get, post } from "../base/api.js";
import { inWords } from "../base/days.js";
import { PEOPLE, personField, rotaName } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { mayRead, optionalItems } from "../base/loading.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { ask, confirm } from "../forms/ask.js";
import { complain, say } from "../ui/toast.js";
import { OVERRIDES, reportOverride } from "./forms.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {{rota: string, place: number, start: number, stop: number, name: string, warnings?: string[]}} Cover */

const ABSENCES = "/api/v1/absences";

/** @param {{done?: () => void}} props */
export function AwayButton({ done }) {
  if (!may(operation("POST", ABSENCES))) return "";
  return html`<button type="button" onClick=${() => askForAbsence(done).catch(complain)}>${t("I am away")}</button>`;
}

/** @param {(() => void) | undefined} done */
async function askForAbsence(done) {
  const { start, stop } = operation("POST", ABSENCES)?.body?.properties ?? {};
  const people = await optionalItems(PEOPLE);
  const properties = {
    start,
    stop,
    replacement: { title: "Who stands in", ...personField(people, t("The next in each rota")) },
    contact: { title: "Who is away", ...personField(people, t("Me")) },
  };
  const preview = async (/** @type {Item} */ given) => {
    const { data } = await post(ABSENCES, { ...given, dry_run: true });
    if (!data.length) return html`<p>${t("There is no shift in this period.")}</p>`;
    return html`${listWarnings(data).map((warning) => html`<p class="error" role="alert">${warning}</p>`)}<ul>${data.map(coverInWords)}</ul>`;
  };
  const save = async (/** @type {Item} */ given) => {
    const details = listWarnings((await post(ABSENCES, given)).data);
    say({ text: t("The absence is saved."), details, bad: details.length > 0 });
    done?.();
  };
  ask(t("I am away"), { properties, required: ["stop"] }, save, { effect: preview, button: t("Save") });
}

/** @param {Cover[]} covers */
const listWarnings = (covers) => [...new Set(covers.flatMap((cover) => cover.warnings ?? []))];

/**
 * Returns why somebody who was chosen to stand in does not.
 * @param {string} unavailable `away` or `inactive` @param {string} name
 */
export const unavailableInWords = (unavailable, name) =>
  unavailable === "away"
    ? t("{name} was chosen, but is away during this period.", { name })
    : t("{name} was chosen, but their login is disabled or deleted.", { name });

/** @param {{shift: import("./my_paging.js").Shift, contact: string, done: () => void}} props `contact` has the shift */
export function HandOverButton({ shift, contact, done }) {
  if (!shift.place || !may(operation("POST", OVERRIDES))) return "";
  return html`<button type="button" onClick=${() => askForHandover(shift, contact, done).catch(complain)}>${t("Hand over")}</button>`;
}

/** @param {import("./my_paging.js").Shift} shift @param {string} contact @param {() => void} done */
async function askForHandover(shift, contact, done) {
  const { start, stop } = operation("POST", OVERRIDES)?.body?.properties ?? {};
  const others = (await optionalItems(PEOPLE)).filter((person) => person.id !== contact);
  const properties = {
    contact: { title: "Who takes over", ...personField(others, t("Choose…")) },
    start: { ...start, title: "From", description: shift.is_running ? t("Empty: now.") : "" },
    stop: { ...stop, title: "Until", description: "" },
  };
  const asText = (/** @type {number | null} */ seconds) => (seconds ? new Date(seconds * 1000).toISOString() : undefined);
  const value = { start: shift.is_running ? undefined : asText(shift.start), stop: asText(shift.stop) };
  const save = async (/** @type {Item} */ given) => {
    reportOverride((await post(placeOf(OVERRIDES, shift.rota), { ...given, place: shift.place })).data[0]);
    done();
  };
  const title = t("Hand over a shift: {rota}", { rota: shift.rota_name });
  ask(title, { properties, required: ["contact", "stop"] }, save, { value, button: t("Hand over") });
}

/** @param {Cover} cover */
function coverInWords({ rota, place, start, stop, name }) {
  const who = place === 1 ? name : t("second: {name}", { name });
  return html`<li>${name ? html`<b>${who}</b>` : html`<b class="error">${t("No second on call: nobody else is available")}</b>`}
    <p>${rotaName(rota)} · ${inWords({ start, stop })}</p></li>`;
}

/** @param {{contact?: string, revision: unknown, done: () => void}} props it loads again whenever `revision` changes */
export function Absences({ contact, revision, done }) {
  const [absences, setAbsences] = useState(/** @type {Item[]} */ ([]));
  useEffect(() => {
    if (!mayRead(ABSENCES)) return;
    const request = new AbortController();
    get(ABSENCES, {}, request.signal).then(
      (page) => setAbsences(page.data),
      (problem) => request.signal.aborted || complain(problem),
    );
    return () => request.abort();
  }, [revision]);
  const shown = absences.filter((absence) => !contact || absence.contact === contact);
  if (!shown.length) return "";
  const mayRemove = may(operation("DELETE", `${ABSENCES}/{absence_id}`));
  const remove = (/** @type {string} */ id) => confirm(t("Remove this absence?"), () => call("DELETE", `${ABSENCES}/${id}`).then(done));
  const row = (/** @type {Item} */ absence) => html`<li key=${absence.id}><b>${absence.name}</b>
    <span>${inWords({ start: absence.start, stop: absence.stop })}</span>
    ${absence.unavailable && html`<small class="error">${unavailableInWords(absence.unavailable, absence.replacement_name)}</small>`}
    ${absence.replacement && !absence.unavailable && html`<small>${t("{contact} stands in", { contact: absence.replacement_name })}</small>`}
    ${absence.rotas && html`<small>${t("Only in:")} ${absence.rotas.map(rotaName).join(", ")}</small>`}
    ${mayRemove && html`<button type="button" class="quiet" onClick=${() => remove(absence.id)}>${t("Remove")}</button>`}</li>`;
  return html`<div class="absences"><h3>${t("Away")}</h3><ul class="overrides">${shown.map(row)}</ul></div>`;
}

/** @param {{contact: {remind?: string[]}, done: () => void}} props */
export function Reminders({ contact: { remind = [] }, done }) {
  const properties = { remind: operation("POST", "/api/v1/contacts")?.body?.properties.remind };
  const save = async (/** @type {Item} */ given) => {
    await call("PATCH", "/api/v1/me/contact", { body: { remind: given.remind ?? [] } });
    done();
  };
  const value = { remind: remind.length ? remind : ["1d", "1h"] };
  const times = remind.join(", ");
  const edit = () => ask(t("Shift reminders"), { properties }, save, { value, skipsUnchanged: remind.length > 0, button: t("Save") });
  return html`<button type="button" onClick=${edit}>
    ${remind.length ? t("Reminders: {times} before", { times }) : t("Remind me of my shifts")}</button>`;
}
