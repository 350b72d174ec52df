/** The checklist from an empty site to the first page. */
import { loadDirectory } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useEffect } from "../base/html.js";
import { optionalItems, useLoaded } from "../base/loading.js";
import { may } from "../base/me.js";
import { prefer, prefs } from "../base/prefs.js";
import { follow, link } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { begin as importHosts, IMPORTS } from "../entities/import.js";
import { checkConnection, connectionErrors, MAIL_SERVERS } from "../lists/connection_test.js";
import { askForNew } from "../lists/list.js";
import { askForSettings, SETTINGS } from "../lists/notification_settings.js";
import { open } from "../ui/dialog.js";
import { NotLoaded } from "../ui/placeholder.js";
import { loadProgress, progress, readProgress, STEP_NAMES, stepsLeft } from "../ui/setup_progress.js";
import { complain } from "../ui/toast.js";
import { askForPeople } from "./people.js";
import { TestPage } from "./test_page.js";
import { ConnectTool, TOOL_ACCOUNTS } from "./tool.js";

/** @typedef {{label: string, path: string, start: () => unknown}} Action `path` is where it posts, which decides who is offered it */
/** @typedef {{name: string, title: string, about: {label: string}, optional?: boolean, actions: Action[]}} Step */

const POLL_MS = 3000;
const MAIL_SERVER = `${MAIL_SERVERS}/default`;
const RULES = "/api/v1/notification-rules";

/** @param {string} label @param {string} path @returns {Action} */
const creating = (label, path) => ({ label, path, start: () => askForNew(path, label, loadProgress) });

/** Proposes a rule for critical alarms, which escalates along the teams or else along the first rota. */
async function askForRule() {
  const { teams, rotas } = await loadDirectory();
  const first = teams.length ? "alarm:team" : rotas[0] && `rota:${rotas[0].id}`;
  const recipients = first ? { to: [first], escalate: [{ after: "15m", to: [`${first}/2`] }] } : {};
  await askForNew(RULES, t("Add a rule"), loadProgress, { id: "critical", pattern: { state: 2 }, ack_timeout: "24h", ...recipients });
}

/** @returns {Step[]} */
const steps = () => [
  {
    name: "tool",
    title: "Connect a tool",
    about: { label: "Have Prometheus, Nagios, Zabbix or a script send its events here." },
    actions: [{ label: t("Choose a tool"), path: TOOL_ACCOUNTS, start: () => open(t("Connect a tool"), () => html`<${ConnectTool} />`) }],
  },
  {
    name: "hosts",
    title: "Import your hosts",
    about: { label: "With their teams and parents, a dead switch is one line and reaches the right team." },
    optional: true,
    actions: [{ label: t("Import a file"), path: IMPORTS, start: () => importHosts(loadProgress) }],
  },
  {
    name: "channel",
    title: "Set up mail or chat",
    about: { label: "Messages go through your mail server, or to a chat, a pager or a phone." },
    actions: [creating(t("Add a mail server"), MAIL_SERVERS), creating(t("Add a chat or pager"), "/api/v1/receivers")],
  },
  {
    name: "people",
    title: "Add people and a rota",
    about: { label: "Say who takes turns on call." },
    optional: true,
    actions: [{ label: t("Add people"), path: "/api/v1/rotas", start: () => askForPeople(loadProgress) }],
  },
  {
    name: "rule",
    title: "Decide who is notified",
    about: { label: "A rule says which alarms reach whom, and who is next if nobody acknowledges." },
    actions: [{ label: t("Add a rule"), path: RULES, start: askForRule }],
  },
  {
    name: "fallback",
    title: "Set the address and a fallback",
    about: {
      label: "Links in messages need the console's address. The fallback is notified when a rule reaches nobody, or Canopsis is down.",
    },
    actions: [{ label: t("Set both"), path: SETTINGS, start: () => askForSettings(t("Set the address and a fallback"), loadProgress) }],
  },
  {
    name: "test",
    title: "Send a test page",
    about: { label: "Open a test alarm, and watch its messages arrive." },
    actions: [
      {
        label: t("Start a test"),
        path: "/api/v1/events",
        start: () => open(t("Test page"), (close) => html`<${TestPage} close=${close} />`),
      },
    ],
  },
];

async function checkMailServer() {
  const servers = may(operation("POST", `${MAIL_SERVERS}/{rule_id}/check`)) ? await optionalItems(MAIL_SERVERS) : [];
  if (servers.some((server) => server.id === "default")) await checkConnection(MAIL_SERVER);
  else connectionErrors.set({});
}

export function Setup() {
  const stored = useStore(progress);
  const mailError = useStore(connectionErrors)[MAIL_SERVER];
  /** @type {typeof stored} */
  const done = stored && mailError ? { ...stored, channel: false } : stored;
  useEffect(() => void checkMailServer().catch(complain), []);
  useStore(prefs);
  const { error } = useLoaded(readProgress, "setup", { intervalMs: POLL_MS });
  const left = done ? stepsLeft(done) : STEP_NAMES;
  const finished = STEP_NAMES.length - left.length;
  const status = left.length
    ? t("{done} of {total} steps are done.", { done: finished, total: STEP_NAMES.length })
    : t("The site is set up.");
  return html`<main class="setup" tabindex="0"><div>
    <h1>${t("Set-up")}</h1>
    ${!done && html`<${NotLoaded} error=${error} />`}
    ${
      done &&
      html`<p role="status">${status}</p>
      <progress max=${STEP_NAMES.length} value=${finished} aria-label=${t("Steps that are done")}></progress>
      ${done.demo && html`<p class="setup-banner">${t("This site shows a made-up company. To remove it, run: canopsis demo --remove")}</p>`}
      <ol>${steps().map((step) => html`<${StepItem} key=${step.name} step=${step} done=${done} isNext=${step.name === left[0]} />`)}</ol>`
    }
  </div></main>`;
}

/** @param {{step: Step, done: Record<string, boolean>, isNext: boolean}} props */
function StepItem({ step, done, isNext }) {
  const { skippedSteps } = prefs.value;
  const lacksMailServer = step.name === "channel" && done.needs_mail_server;
  const mailError = step.name === "channel" && connectionErrors.value[MAIL_SERVER];
  const isDone = done[step.name] && !lacksMailServer;
  const isSkipped = !isDone && skippedSteps.includes(step.name);
  const button = (/** @type {Action} */ { label, start }, /** @type {number} */ index) =>
    html`<button class=${isNext && !index ? "main" : ""} onClick=${() => Promise.resolve(start()).catch(complain)}>${label}</button>`;
  return html`<li class=${isDone ? "done" : ""}>
    <div><h2>${t(step.title)} <small>${isDone ? t("Done") : isSkipped && t("Skipped")}</small></h2><p>${t(step.about.label)}</p>
      ${mailError && html`<p class="error">${t("The mail server does not work: {error}", { error: mailError })} <a href=${link({ screen: "mail-servers", item: "default" })} onClick=${follow}>${t("Open the setting")}</a></p>`}
      ${lacksMailServer && html`<p class="error">${t("Some contacts have a mail address, but there is no mail server.")}</p>`}</div>
    <div class="actions">
      ${step.optional && !isDone && !isSkipped && html`<button class="quiet" onClick=${() => prefer({ skippedSteps: [...skippedSteps, step.name] })}>${t("Skip")}</button>`}
      ${step.actions.filter((action) => may(operation("POST", action.path))).map(button)}</div>
  </li>`;
}
