/** The configuration as files: download it, see what a file would change, and apply that. */
import { call, post, Problem } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { expectYaml, parseAll, yamlIsThere } from "../forms/source.js";
import { DraftReplay } from "../replay/replay.js";
import { download } from "../ui/copy.js";
import { readTextFiles } from "../ui/encoding.js";
import { complain, say } from "../ui/toast.js";
import { Plan } from "./plan.js";

const PATH = "/api/v1/config";
/** Characters that the text field shows; typing in a larger text is too slow. */
const LONGEST = 200_000;

/** @typedef {{name: string, text: string}} Source */
/** @typedef {{body: object, plan: import("./plan.js").Planned}} Preview what was sent, and the answer */

export function Config() {
  const [typed, setTyped] = useState("");
  const [files, setFiles] = useState(/** @type {Source[]} */ ([]));
  const [prune, setPrune] = useState(false);
  const [preview, setPreview] = useState(/** @type {Preview | null} */ (null));
  const [problem, setProblem] = useState("");
  const [isBusy, setBusy] = useState(false);
  useEffect(expectYaml, []);
  useEffect(() => setPreview(null), [typed, files, prune]);

  /** @param {() => Promise<void>} work */
  async function busy(work) {
    setBusy(true);
    setProblem("");
    await work().catch((error) => {
      setPreview(null);
      setProblem(error.message);
    });
    setBusy(false);
  }
  const choose = (/** @type {HTMLInputElement} */ input) => busy(async () => {
    const chosen = (await readTextFiles(input.files ?? [])).map(({ name, content }) => ({ name, text: content }));
    input.value = "";
    if (!chosen.length) return;
    const isShown = chosen.length === 1 && chosen[0].text.length <= LONGEST;
    setTyped(isShown ? chosen[0].text : "");
    setFiles(isShown ? [] : chosen);
  });
  const plan = () => busy(async () => {
    await yamlIsThere();
    const body = { items: (files.length ? files : [{ name: "", text: typed }]).flatMap(itemsOf), prune };
    setPreview({ body, plan: (await post(`${PATH}/plan`, body)).data[0] });
  });
  const apply = (/** @type {Preview} */ { body, plan }) => busy(async () => {
    setPreview({ body, plan: (await post(`${PATH}/apply`, { ...body, expect: plan.fingerprint })).data[0] });
  });
  const isGood = preview && !preview.plan.applied && preview.plan.changes.length > 0 && preview.plan.changes.every((each) => each.action !== "refuse");

  return html`<main class="things config"><div class="tools"><h1>${t("Configuration")}</h1></div>
    <section class="list" tabindex="0" aria-label=${t("Configuration")}>
      <${Export} />
      <fieldset disabled=${isBusy}><legend><h2>${t("Apply a file")}</h2></legend>
        <label class="file">${t("Choose files")}<input class="hidden" type="file" multiple accept=".yml,.yaml,.json" onChange=${(/** @type {any} */ event) => choose(event.currentTarget)} /></label>
        ${files.length > 0 && html`<span>${files.map((each) => each.name).join(", ")}</span>`}
        <textarea class="source" rows="8" spellcheck=${false} aria-label=${t("Or paste YAML or JSON")} placeholder=${t("Or paste YAML or JSON")} value=${typed}
          onInput=${(/** @type {any} */ event) => { setTyped(event.currentTarget.value); setFiles([]); }}></textarea>
        <${Tick} label=${t("Delete the other items of the same kinds")} value=${prune} set=${setPrune} />
        <button class=${isGood ? "" : "main"} disabled=${!files.length && !typed.trim()} onClick=${plan}>${t("Show the plan")}</button>
        <button class=${isGood ? "main" : ""} disabled=${!isGood} onClick=${() => preview && apply(preview)}>${t("Apply")}</button>
      </fieldset>
      ${problem && html`<p class="error" role="alert">${problem}</p>`}
      ${isGood && html`<${DraftReplay} draft=${preview.body} />`}
      ${preview ? html`<${Plan} plan=${preview.plan} />` : !problem && html`<p class="empty">${t("The plan shows every change before anything is saved.")}</p>`}
    </section></main>`;
}

function Export() {
  const [ended, setEnded] = useState(false);
  const [secrets, setSecrets] = useState(false);
  async function save() {
    /** @type {{kind: string, content?: string, left_out?: string, unusable?: string[]}[]} */
    const kinds = (await call(secrets ? "POST" : "GET", secrets ? `${PATH}/export-secrets` : PATH, { query: { ended } })).data;
    download("canopsis.yml", kinds.map((each) => each.content ?? "").join(""));
    const details = kinds.filter((each) => each.left_out).map((each) => `${each.kind}: ${each.left_out}`);
    details.push(...kinds.flatMap((each) => each.unusable ?? []));
    if (details.length) say({ text: t("The export leaves out:"), details, stays: true });
  }
  return html`<fieldset><legend><h2>${t("Export")}</h2></legend>
    <p>${t("One YAML file with the rules, tables, maintenance windows, roles and shared views.")}</p>
    <button onClick=${() => save().catch(complain)}>${t("Download")}</button>
    <${Tick} label=${t("Include ended windows")} value=${ended} set=${setEnded} />
    ${may(operation("POST", `${PATH}/export-secrets`)) && html`<${Tick} label=${t("Include secrets (recorded in the audit trail)")} value=${secrets} set=${setSecrets} />`}
  </fieldset>`;
}

/** @param {{label: string, value: boolean, set: (value: boolean) => void}} props */
const Tick = ({ label, value, set }) =>
  html`<label class="tick"><input type="checkbox" checked=${value} onChange=${(/** @type {any} */ event) => set(event.currentTarget.checked)} /> ${label}</label>`;

/**
 * Returns the items of a file. Throws Problem, which names the file.
 * @param {Source} source
 */
function itemsOf({ name, text }) {
  try {
    return parseAll(text, name).flat();
  } catch (error) {
    throw new Problem(0, { detail: `${name}${name && ": "}${/** @type {Error} */ (error).message}` });
  }
}
