/** A form built from the schema of a request body. */
import { Problem } from "../base/api.js";
import { html, useEffect, useRef, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { RETRY_PERIOD_MS } from "../base/writes.js";
import { fieldsOf, valuesOf } from "./draft.js";
import { EditingNotice, useEditing } from "./editing.js";
import { Fields, ownerOf } from "./fields.js";
import { isSameDraft } from "./merge.js";
import { LivePagingEffect } from "./paging_effect.js";
import { yamlIsThere } from "./source.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {Record<string, any>} Values */

const PAUSE = 400;
/** What the API says before what is wrong, where the field shows it anyway; a translated sentence may come first. */
const OWNER = /^([^:(]*\. \()?rule [^:]*: /;

/**
 * @param {{schema: Schema, act: ((given: Values, submittedAt: number) => Promise<unknown>) | null, done: () => void, value?: Values, button?: string,
 *   edited?: import("./edited_item.js").EditedItem, formKey?: string, skipsUnchanged?: boolean,
 *   check?: (given: Values) => Promise<unknown>, preview?: (given: Values) => Promise<any>, effect?: (given: Values) => Promise<any>,
 *   request?: (given: Values) => any}} props
 *   `act` must use `submittedAt` in place of the clock, so that a retry is the same request;
 *   `request` returns the method, path and body that `act` would send, so that the form can show the effect on paging;
 *   `check` throws Problem for what would be refused, while it is typed; `preview` returns what it would do, to be shown
 *   on request; `effect` does both, and what it returns always stands beside the fields. Without `act`, the form only shows the effect.
 *   `edited` takes the place of `value` for a stored item. Unsaved changes are kept under `formKey`.
 *   With `skipsUnchanged`, a form in which nothing was changed only closes.
 */
export function Form({ schema, act, done, value = {}, edited, formKey = "", skipsUnchanged = false, button = t("Confirm"), check, preview, effect: ownEffect, request }) {
  /** @type {typeof ownEffect} */
  const effect = ownEffect ?? schema["x-effect"];
  const editing = useEditing({ schema, values: edited?.formValues ?? value, formKey: act ? formKey : "", isStoredItem: Boolean(edited) });
  const { drafts, setDrafts } = editing;
  /** The user may go on typing while the form is being saved. */
  const latestEditing = useRef(editing);
  latestEditing.current = editing;
  /** `busy` disables the button only with the next rendering. */
  const isSubmitting = useRef(false);
  const [problem, setProblem] = useState(/** @type {Problem | null} */ (null));
  const [busy, setBusy] = useState(false);
  const [seen, setSeen] = useState(/** @type {any} */ (null));
  /** @type {{current: Set<string>}} the fields that somebody has changed */
  const touched = useRef(new Set());
  /** The drafts that were sent last: a check begun while they were typed must not wipe out what sending them said. */
  const sent = useRef(/** @type {any} */ (null));
  const submittedAt = useRef(0);
  const result = useRef(/** @type {any} */ (null));
  const box = useRef(/** @type {any} */ (null));
  useEffect(() => result.current?.scrollIntoView({ block: "start" }), [seen]);
  useEffect(() => {
    if (sent.current === drafts) box.current.querySelector("[role=alert]")?.scrollIntoView({ block: "center" });
  }, [problem]);
  useEffect(() => box.current.querySelector(".form-summary[role=alert]")?.scrollIntoView({ block: "center" }), [editing.base]);

  /** @param {Problem} found */
  const isAwaited = ({ field, facts }) => {
    const owner = ownerOf(schema, drafts, field);
    return facts.missing || (!effect && owner && !touched.current.has(owner.name));
  };
  /** @param {(given: Values) => Promise<unknown>} attempt @param {() => boolean} [isWanted] while somebody is typing */
  const attempted = async (attempt, isWanted) => {
    let found = null;
    try {
      await yamlIsThere();
      await attempt(valuesOf(schema, drafts));
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      found = isWanted && isAwaited(error) ? null : error;
    }
    if (!isWanted || isWanted()) setProblem(found);
    return !found;
  };
  useEffect(() => {
    if (!effect && !(check && touched.current.size)) return undefined;
    let isLatest = true;
    const look = async () => {
      let found = null;
      await attempted(async (given) => (found = await (effect ?? check)?.(given)), () => isLatest && sent.current !== drafts);
      if (effect && isLatest) setSeen(found);
    };
    const timer = setTimeout(look, touched.current.size ? PAUSE : 0);
    return () => {
      isLatest = false;
      clearTimeout(timer);
    };
  }, [drafts]);

  const change = (/** @type {typeof drafts} */ after) => {
    for (const [name, each] of fieldsOf(schema)) if (after[name] !== drafts[name]) touched.current.add(each["x-name"] ?? name);
    if (!effect) setSeen(null);
    setDrafts(after);
  };
  const submit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (!act || isSubmitting.current) return;
    if (skipsUnchanged && Object.keys(drafts).every((name) => isSameDraft(drafts[name], editing.base[name]))) return finish();
    const isRetry = sent.current === drafts && Date.now() - submittedAt.current < RETRY_PERIOD_MS;
    if (!isRetry) submittedAt.current = Date.now();
    sent.current = drafts;
    isSubmitting.current = true;
    setBusy(true);
    let isSaved = false;
    try {
      await attempted(async (given) => (isSaved = await saveOrMerge(() => act(given, submittedAt.current))));
    } finally {
      isSubmitting.current = false;
      setBusy(false);
    }
    if (isSaved) finish();
  };
  /** Returns false if the user must first check somebody else's changes. @param {() => Promise<unknown>} save */
  const saveOrMerge = async (save) => {
    try {
      await save();
    } catch (error) {
      if (!edited || !(error instanceof Problem) || error.status !== 412) throw error;
      await edited.reload();
      if (latestEditing.current.merge(edited.formValues)) return false;
      await save();
    }
    return true;
  };
  const finish = () => {
    editing.forget();
    done();
  };
  const wrong = problem && { field: problem.field, message: problem.message.replace(OWNER, "$1") };
  const summary = summaryOf(schema, drafts);
  return html`<form ref=${box} onSubmit=${submit} novalidate>
    <div><${EditingNotice} schema=${schema} editing=${editing} />${summary && html`<div class="form-summary">${summary}</div>`}<${Fields} generation=${editing.generation} schema=${schema} drafts=${drafts} change=${change} wrong=${wrong} first=${true} /></div>
    ${effect ? html`<section class="effect" tabindex="0" aria-label=${t("Preview")} aria-live="polite">${seen}</section>` : seen && html`<div ref=${result}>${seen}</div>`}
    ${request && html`<${LivePagingEffect} drafts=${drafts} buildRequest=${() => yamlIsThere().then(() => request(valuesOf(schema, drafts)))} />`}
    <footer><button type="button" class="quiet" onClick=${finish}>${act ? t("Cancel") : t("Close")}</button>
      ${preview && html`<button type="button" onClick=${() => attempted(async (given) => setSeen(await preview(given)))}>${t("Try")}</button>`}
      ${act && html`<button class="main" disabled=${busy}>${button}</button>`}</footer>
  </form>`;
}

/**
 * Returns the summary above a form, which the schema's `x-summary` makes from the fields that are valid so far.
 * @param {Schema} schema @param {import("./draft.js").Drafts} drafts
 */
function summaryOf(schema, drafts) {
  // Typed YAML can have any shape, so it is not put into words.
  if (!schema["x-summary"] || Object.values(drafts).some((draft) => draft.kind === "source" && draft.given)) return null;
  const values = {};
  for (const [name, field] of fieldsOf(schema)) {
    try {
      Object.assign(values, valuesOf({ properties: { [name]: field } }, drafts));
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
    }
  }
  return schema["x-summary"](values);
}
