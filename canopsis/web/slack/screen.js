/** Sets up the Slack app: its manifest, its tokens, its channels and the linked accounts. */
import { post } from "../base/api.js";
import { operation, pathOfOne } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { testSavedItem } from "../lists/connection_test.js";
import { Copied } from "../ui/copy.js";
import { Loading } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";
import { UnlinkButton } from "./account.js";

/** @typedef {Record<string, any>} Item */

const SETTINGS = "/api/v1/slack-settings";
const RECEIVERS = "/api/v1/receivers";
const ACCOUNTS = "/api/v1/slack-accounts";

export function SlackSetup() {
  const { page, error, reload } = usePage(SETTINGS);
  const settings = page?.data[0];
  const steps = () =>
    html`<ol><${ManifestStep} isDone=${Boolean(settings)} /><${TokensStep} settings=${settings} reload=${reload} />
      <${ChannelsStep} hasApp=${Boolean(settings)} /><${AccountsStep} /></ol>`;
  return html`<main class="setup slack-setup" tabindex="0"><div>
    <h1>Slack</h1>
    <p>${t("Acknowledge, snooze, escalate and resolve in Slack. Canopsis needs only outgoing connections for this.")}</p>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    ${page ? steps() : !error && html`<${Loading} />`}
  </div></main>`;
}

/** @param {{isDone: boolean}} props */
function ManifestStep({ isDone }) {
  const { page } = usePage("/api/v1/slack-manifest");
  return html`<li class=${isDone ? "done" : ""}>
    <div><h2>${t("Create the app")}</h2>
      <p>${t("In Slack, choose Create New App, then From a manifest. Paste the manifest, and install the app.")}</p></div>
    <a href="https://api.slack.com/apps" target="_blank" rel="noreferrer">api.slack.com/apps</a>
    ${page && html`<details><summary>${t("Show the manifest")}</summary><${Copied} text=${JSON.stringify(page.data[0], null, 2)} /></details>`}
  </li>`;
}

/** @param {{settings?: Item, reload: () => void}} props */
function TokensStep({ settings, reload }) {
  const [checks, setChecks] = useState(/** @type {Item} */ ({}));
  const [isTesting, setTesting] = useState(false);
  const secret = { type: "string", writeOnly: true };
  /** @type {Item} */
  const properties = {
    bot_token: { ...secret, title: "Bot token", description: t("Copy it from OAuth & Permissions. It starts with xoxb-.") },
    app_token: {
      ...secret,
      title: "App-level token",
      description: t("Generate it under Basic Information, with the scope connections:write. It starts with xapp-."),
    },
    language: {
      title: "Language",
      type: "string",
      enum: ["en", "fr"],
      default: "en",
      description: t("The language of the buttons, the state and the replies."),
    },
    url: {
      title: "Slack API",
      type: "string",
      default: "https://slack.com/api/",
      description: t("Leave it as it is, unless you use GovSlack."),
    },
  };
  const test = async () => {
    setChecks({});
    setTesting(true);
    await post(`${SETTINGS}/default/check`).then(({ data }) => setChecks(data[0]), complain);
    setTesting(false);
  };
  const edited = new EditedItem(`${SETTINGS}/default`, settings ?? {});
  const save = async (/** @type {Item} */ values) => {
    await edited.save({ description: edited.data.description, ca_file: edited.data.ca_file, ...values });
    reload();
    test();
  };
  const edit = () =>
    ask(t("Enter the tokens"), { properties, required: ["bot_token", "app_token"] }, save, { edited, button: t("Save and test") });
  const result = (/** @type {[string, Item]} */ [token, { works, error }]) =>
    html`<p class=${works ? "" : "error"}><b>${works ? "✓" : "✕"} ${t(properties[token].title)}</b> · ${works ? t("The connection works.") : error}</p>`;
  const buttons = html`<div class="actions">${settings && html`<button disabled=${isTesting} onClick=${test}>${t("Test")}</button>`}
    <button class=${settings ? "" : "main"} onClick=${edit}>${t(settings ? "Edit" : "Enter the tokens")}</button></div>`;
  const isDone = settings && Object.values(checks).every((check) => check.works);
  return html`<li class=${isDone ? "done" : ""}>
    <div><h2>${t("Connect it")}</h2><p>${t("One token posts the messages, and the other receives the clicks.")}</p>
      <div role="status">${isTesting && html`<p>${t("Testing the connection…")}</p>`}${Object.entries(checks).map(result)}</div></div>
    ${may(operation("PUT", pathOfOne(SETTINGS))) && buttons}
  </li>`;
}

/** @param {{hasApp: boolean}} props */
function ChannelsStep({ hasApp }) {
  const { page, reload } = usePage(RECEIVERS, { limit: 1000 });
  const receivers = (page?.data ?? []).filter((/** @type {Item} */ receiver) => receiver.notifier === "slack_app");
  const hint = t("A channel to which the app is invited: #ops, or an id such as C012AB3CD.");
  const schema = { required: ["channel"], properties: { channel: { title: "Channel", type: "string", description: hint } } };
  const save = async (/** @type {Item} */ { channel }) => {
    const name = channel.trim().replace(/^#/, "");
    const id = `slack-${name.replace(/[^\w-]/g, "_")}`.slice(0, 64);
    const isChannelId = /^[CG][A-Z0-9]+$/.test(name);
    await post(RECEIVERS, { id, notifier: "slack_app", settings: { channel: isChannelId ? name : `#${name.toLowerCase()}` } });
    reload();
    testSavedItem(RECEIVERS, { id }, true);
  };
  const add = () => ask(t("Add a channel"), schema, save, { button: t("Save and test") });
  const row = (/** @type {Item} */ { id, settings }) =>
    html`<p key=${id}><b>${settings.channel}</b> · <a href=${link({ screen: "receivers", item: id })} onClick=${follow}>${id}</a></p>`;
  return html`<li class=${receivers.length ? "done" : ""}>
    <div><h2>${t("Choose the channels")}</h2>
      <p>${t("Type /invite @Canopsis in a channel, and add it here. Then name its receiver in a notification rule.")}</p>${receivers.map(row)}</div>
    ${hasApp && may(operation("POST", RECEIVERS)) && html`<button class=${receivers.length ? "" : "main"} onClick=${add}>${t("Add a channel")}</button>`}
  </li>`;
}

function AccountsStep() {
  const { page, reload } = usePage(ACCOUNTS);
  const accounts = page?.data ?? [];
  const mayUnlink = may(operation("DELETE", `${ACCOUNTS}/{user_id}`));
  const row = (/** @type {Item} */ account) =>
    html`<p key=${account.user}><b>@${account.slack_name}</b> · ${account.user}
      ${mayUnlink && html`<${UnlinkButton} account=${account} path="${ACCOUNTS}/${encodeURIComponent(account.user)}" done=${reload} />`}</p>`;
  return html`<li class=${accounts.length ? "done" : ""}>
    <div><h2>${t("Link the accounts")}</h2>
      <p>${t("Each person types /oncall in Slack, and enters the code under My paging.")}</p>${accounts.map(row)}</div>
    <a href=${link({ screen: "my-paging" })} onClick=${follow}>${t("My paging")}</a>
  </li>`;
}
