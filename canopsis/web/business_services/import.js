/** Imports business processes of Icinga or services of Zabbix, after a dry run. */
import { post, Problem } from "../base/api.js";
import { textOf } from "../base/files.js";
import { html, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { Plan } from "../config/plan.js";
import { open } from "../ui/dialog.js";
import { BUSINESS_SERVICES } from "./health.js";

const CONFIG = "/api/v1/config";

/** @typedef {{items: object[], notes: {where: string, text: string}[], plan: import("../config/plan.js").Planned}} DryRun */

/** @param {() => void} changed */
export const askForImport = (changed) =>
  open(t("Import business services"), (close) => html`<${Import} close=${close} changed=${changed} />`);

/** @param {{close: () => void, changed: () => void}} props */
function Import({ close, changed }) {
  const [found, setFound] = useState(/** @type {DryRun | null} */ (null));
  const [error, setError] = useState("");
  const attempt = async (/** @type {() => Promise<void>} */ work) => {
    setError("");
    try {
      await work();
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      setError(problem.message);
    }
  };
  const choose = (/** @type {File[]} */ chosen) =>
    attempt(async () => {
      setFound(null);
      const files = await Promise.all(chosen.map(async (file) => ({ name: file.name, content: await textOf(file) })));
      const [{ items, notes }] = (await post(`${BUSINESS_SERVICES}/convert`, { files })).data;
      setFound({ items, notes, plan: (await post(`${CONFIG}/plan`, { items })).data[0] });
    });
  const apply = () =>
    attempt(async () => {
      await post(`${CONFIG}/apply`, { items: found?.items, expect: found?.plan.fingerprint });
      changed();
      close();
    });
  const changes = found?.plan.changes ?? [];
  return html`<div class="import-services">
    <label class="field"><span class="label">${t("Files")}</span>
      <small>${t("The .conf files of Icinga Business Process, or the services of Zabbix as JSON.")}</small>
      <input type="file" multiple onChange=${(/** @type {any} */ event) => choose([...event.currentTarget.files])} /></label>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    ${
      found?.notes.length
        ? html`<h3>${t("What changes its meaning")}</h3>
          <ul class="notes" lang="en">${found.notes.map((note) => html`<li><b>${note.where}</b> ${note.text}</li>`)}</ul>`
        : ""
    }
    ${found && html`<${Plan} plan=${found.plan} />`}
    <footer><button class="quiet" onClick=${close}>${t("Cancel")}</button>
      <button class="main" disabled=${!changes.length || changes.some((each) => each.action === "refuse")} onClick=${apply}>${t("Import")}</button></footer>
  </div>`;
}
