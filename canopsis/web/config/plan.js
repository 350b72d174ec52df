/** A plan: each item that would change, with its fields before and after. */
import { html, useState } from "../base/html.js";
import { number, t } from "../base/text.js";
import { PagingEffect } from "../forms/paging_effect.js";

/** @typedef {{field: string, before?: unknown, after?: unknown, added?: unknown[], removed?: unknown[], secret?: boolean}} Difference */
/** @typedef {{kind: string, id: string, action: string, fields?: Difference[], reason?: string, warnings?: string[]}} Change */
/** @typedef {{changes: Change[], unchanged: number, spared: number, fingerprint: string, applied: boolean, effect?: any, warnings?: string[]}} Planned */

const PAGE = 200;
const LONGEST = 400;
/** In the order of the list: what needs attention comes first. */
const ACTIONS = [
  { name: "refuse", title: "Cannot apply" },
  { name: "delete", title: "Delete" },
  { name: "change", title: "Change" },
  { name: "create", title: "Create" },
];

/** @param {{plan: Planned, isPartial?: boolean}} props `isPartial`: refused items do not stop the others */
export function Plan({ plan, isPartial = false }) {
  const [most, setMost] = useState(PAGE);
  const groups = ACTIONS.map((action) => ({ ...action, changes: plan.changes.filter((each) => each.action === action.name) }));
  const rows = groups.flatMap(({ title, changes }) => changes.map((change) => ({ title, change })));
  const counts = groups.filter((each) => each.changes.length).map((each) => `${t(each.title)}: ${number(each.changes.length)}`);
  return html`<div class="plan">
    <p role="status"><b>${verdict(plan, isPartial)}</b> ${[...counts, t("Unchanged: {count}", { count: number(plan.unchanged) })].join(" · ")}</p>
    ${plan.spared > 0 && html`<p>${t("Windows that are kept because others made them: {count}", { count: number(plan.spared) })}</p>`}
    <${PagingEffect} effect=${plan.effect} />
    ${plan.warnings?.map((warning) => html`<p class="error" lang="en">${warning}</p>`)}
    <ul aria-label=${t("Changes")}>${rows.slice(0, most).map(({ title, change }) => html`<li class=${change.action}>
      <span class="deed">${t(title)}</span> ${change.kind} <b>${change.id}</b>
      ${change.reason && html`<p class="error">${change.reason}</p>`}
      ${change.warnings?.map((warning) => html`<p class="error" lang="en">${warning}</p>`)}
      ${change.fields && html`<dl>${change.fields.map((each) => html`<dt>${each.field}</dt><dd><${Values} ...${each} /></dd>`)}</dl>`}
    </li>`)}</ul>
    ${rows.length > most && html`<button class="more" onClick=${() => setMost(most + PAGE)}>${t("Show more changes")}</button>`}
  </div>`;
}

/** @param {Planned} plan @param {boolean} isPartial */
function verdict(plan, isPartial) {
  if (plan.applied) return t("The changes are saved.");
  if (!isPartial && plan.changes.some((each) => each.action === "refuse")) return t("Correct the refused items first.");
  return plan.changes.length ? t("Nothing is saved yet.") : t("The site already has this configuration.");
}

/** @param {Difference} props */
function Values({ before, after, added, removed, secret }) {
  if (secret) return t("The secret changes.");
  const [gone, come] = added || removed ? [removed, added] : [before, after];
  return html`${gone !== undefined && html`<del>− ${brief(gone)}</del>`} ${come !== undefined && html`<ins>+ ${brief(come)}</ins>`}`;
}

/** @param {unknown} value */
function brief(value) {
  const text = JSON.stringify(value);
  return text.length > LONGEST ? `${text.slice(0, LONGEST)}…` : text;
}
