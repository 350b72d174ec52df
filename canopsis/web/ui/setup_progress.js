/** The state of the set-up checklist, and the banner that reminds of it. */
import { getOne } from "../base/api.js";
import { html } from "../base/html.js";
import { mayRead, useLoaded } from "../base/loading.js";
import { prefs } from "../base/prefs.js";
import { follow, link } from "../base/route.js";
import { Store, useStore } from "../base/store.js";
import { t } from "../base/text.js";

const PATH = "/api/v1/setup";
export const STEP_NAMES = ["tool", "hosts", "channel", "people", "rule", "fallback", "test"];

/** @type {Store<Record<string, boolean> | null>} */
export const progress = new Store(/** @type {Record<string, boolean> | null} */ (null));

/** Reads the checklist again. Throws Problem. */
export async function readProgress() {
  progress.set(mayRead(PATH) ? await getOne(PATH) : null);
}

/** Reads the checklist after a change. After a failure, the last state stays. */
export const loadProgress = () => readProgress().catch(() => {});

/** @param {Record<string, boolean>} done */
export const stepsLeft = (done) => STEP_NAMES.filter((step) => !done[step] && !prefs.value.skippedSteps.includes(step));

/** @param {{screen: string}} props */
export function SetupBanner({ screen }) {
  const done = useStore(progress);
  useLoaded(readProgress, screen);
  if (!done || screen === "setup") return "";
  const banner = (/** @type {string} */ text) =>
    html`<p class="setup-banner"><b>${text}</b> <a href=${link({ screen: "setup" })} onClick=${follow}>${t("Open the set-up checklist")}</a></p>`;
  if (done.needs_mail_server) return banner(t("Some contacts have a mail address, but there is no mail server."));
  const isOnlyDemo = done.demo && !done.tool;
  if (isOnlyDemo) return "";
  if (!done.rule && done.demo) return banner(t("The demo's rules cover only its own alarms. Add a rule for yours."));
  if (!done.rule) return banner(t("No rule notifies anybody."));
  const left = stepsLeft(done).length;
  return screen === "overview" && left > 0 && banner(t("{count} set-up step is left.|{count} set-up steps are left.", { count: left }));
}
