/** Connects a monitoring tool: the text to paste into it, with the key of its own new account. */
import { post, publicAddress } from "../base/api.js";
import { html, useState } from "../base/html.js";
import { optionalItems } from "../base/loading.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { Copied } from "../ui/copy.js";
import { ManualLink } from "../ui/manual_link.js";
import { progress } from "../ui/setup_progress.js";
import { complain } from "../ui/toast.js";
import { AlertmanagerAddress } from "./alertmanager_address.js";
import { GRAFANA_WATCHDOG, PROMETHEUS_WATCHDOG } from "./watchdog_alert.js";

/**
 * @typedef {object} Connection
 * @property {string} api the URL of the API
 * @property {string} key
 * @property {string} source the name of the tool's account and of its source
 * @property {URL[]} servers the site's common address, or else every web server
 */

/**
 * @typedef {object} Tool
 * @property {string} id
 * @property {string} stem the proposed name, without its number
 * @property {string} name
 * @property {string} page
 * @property {{label: string, text: string}} [watchdog]
 * @property {boolean} [takesAllServers]
 * @property {string} label where to paste the text
 * @property {(connection: Connection) => string} text
 */

export const TOOL_ACCOUNTS = "/api/v1/tools";

const EVENT = { component: "web1", resource: "disk", state: 2, output: "disk is full" };

/** @param {string} url @param {string} key */
const curl = (url, key) =>
  `/usr/bin/curl -fsS -m 10 --retry 5 --retry-max-time 15 -H 'X-Canopsis-Authkey: ${key}' --data-binary @- '${url}'`;

/** @type {Tool[]} */
const TOOLS = [
  {
    id: "alertmanager",
    stem: "am",
    name: "Prometheus",
    page: "connect/prometheus.md",
    watchdog: PROMETHEUS_WATCHDOG,
    label: "Add this to alertmanager.yml. If you have routes already, put the one for Watchdog first.",
    text: ({ api, key, source }) => `route:
  receiver: canopsis
  routes:
    - matchers: [alertname="Watchdog"]
      receiver: canopsis
      group_interval: 30s
      repeat_interval: 1m
      continue: true
receivers:
  - name: canopsis
    webhook_configs:
      - url: ${api}/sources/alertmanager/${source}
        http_config: {authorization: {credentials: "${key}"}}`,
  },
  {
    id: "prometheus",
    stem: "prom",
    name: "prometheus.yml",
    page: "connect/prometheus.md",
    watchdog: PROMETHEUS_WATCHDOG,
    label: "Without Alertmanager, add this to prometheus.yml.",
    takesAllServers: true,
    text: ({ api, key, source, servers }) => `alerting:
  alertmanagers:
    - scheme: ${servers[0].protocol.replace(":", "")}
      path_prefix: ${new URL(api).pathname}/sources/alertmanager/${source}
      authorization: {credentials: "${key}"}
      static_configs: [{targets: [${servers.map((server) => `"${server.host}"`).join(", ")}]}]`,
  },
  {
    id: "grafana",
    stem: "g",
    name: "Grafana",
    page: "connect/prometheus.md#grafana",
    watchdog: GRAFANA_WATCHDOG,
    label: "Create a contact point of the type Webhook with these values.",
    text: ({ api, key, source }) => `URL:          ${api}/sources/grafana/${source}\nScheme:       Bearer\nCredentials:  ${key}`,
  },
  {
    id: "nagios",
    stem: "nagios",
    name: "Nagios",
    page: "connect/nagios.md",
    label: "Add the first six lines to nagios.cfg, define the two commands, and reload Nagios.",
    text: ({ api, key, source }) => String.raw`obsess_over_services=1
obsess_over_hosts=1
ocsp_command=canopsis-service
ochp_command=canopsis-host
ocsp_timeout=30
ochp_timeout=30

define command {
    command_name  canopsis-service
    command_line  /usr/bin/printf '%s\t%s\t%s\t%s|%s\n' '$HOSTNAME$' '$SERVICEDESC$' '$SERVICESTATEID$' '$SERVICEOUTPUT$' '$SERVICEPERFDATA$' | ${curl(`${api}/sources/nsca/${source}?state_type=$SERVICESTATETYPE$`, key)}
}
define command {
    command_name  canopsis-host
    command_line  /usr/bin/printf '%s\t%s\t%s\n' '$HOSTNAME$' '$HOSTSTATEID$' '$HOSTOUTPUT$' | ${curl(`${api}/sources/nsca/${source}?state_type=$HOSTSTATETYPE$`, key)}
}`,
  },
  {
    id: "icinga",
    stem: "icinga",
    name: "Icinga 2",
    page: "connect/nagios.md#icinga-2",
    label: "Save this as /usr/local/bin/canopsis-event. The manual has the notification commands that call it.",
    text: ({ api, key, source }) => String.raw`#!/bin/sh
[ "$TYPE" = ACKNOWLEDGEMENT ] && TIME=$(date +%s)
text=$(printf '%s|%s\n' "$OUTPUT" "$PERFDATA" | awk '{ printf "%s\\n", $0 }')
if [ "$TYPE" = ACKNOWLEDGEMENT ]; then
    printf 'ACKNOWLEDGEMENT\t%s\t%s\t%s\t%s' "$HOST" "$SERVICE" "$AUTHOR" "$COMMENT" | tr '\n' ' '
elif [ -n "$SERVICE" ]; then
    printf '%s\t%s\t%s\t%s\n' "$HOST" "$SERVICE" "$STATE" "$text"
else
    printf '%s\t%s\t%s\n' "$HOST" "$STATE" "$text"
fi | curl -fsS -m 10 --retry 120 --retry-max-time 240 --retry-connrefused -H 'X-Canopsis-Authkey: ${key}' \
    --data-binary @- "${api}/sources/nsca/${source}?timestamp=$TIME"`,
  },
  {
    id: "zabbix",
    stem: "zabbix",
    name: "Zabbix",
    page: "connect/zabbix.md",
    label: "Give these parameters to a media type Webhook. The manual has its script and its other parameters.",
    text: ({ api, key, source }) => `url  ${api}/sources/generic/${source}\nkey  ${key}`,
  },
  {
    id: "uptime-kuma",
    stem: "kuma",
    name: "Uptime Kuma",
    page: "connect/other-tools.md#uptime-kuma",
    label: "Add a notification of the type Webhook with this URL, and let each monitor resend it while it is down.",
    text: ({ api, key, source }) => `${api}/sources/uptime-kuma/${source}?authkey=${key}`,
  },
  {
    id: "cloudwatch",
    stem: "aws",
    name: "CloudWatch",
    page: "connect/other-tools.md#cloudwatch",
    label: "Subscribe this URL to the SNS topic of your alarms. To confirm, open the link of the warning that then appears in Canopsis.",
    text: ({ api, key, source }) => `${api}/sources/cloudwatch/${source}?authkey=${key}`,
  },
  {
    id: "datadog",
    stem: "datadog",
    name: "Datadog",
    page: "connect/other-tools.md#datadog",
    label: "Add a webhook named canopsis with this URL, and write @webhook-canopsis in the message of each monitor.",
    text: ({ api, key, source }) => `${api}/sources/datadog/${source}?authkey=${key}`,
  },
  {
    id: "sentry",
    stem: "sentry",
    name: "Sentry",
    page: "connect/other-tools.md#sentry",
    label: "Create an internal integration with this webhook URL, and choose it as an action of your alert rules.",
    text: ({ api, key, source }) => `${api}/sources/sentry/${source}?authkey=${key}`,
  },
  {
    id: "proxmox",
    stem: "pve",
    name: "Proxmox",
    page: "connect/other-tools.md#proxmox",
    label: "Create a notification target of the type Gotify with these values, and add it to a matcher.",
    text: ({ api, key, source }) => `Server URL:  ${api}/sources/proxmox/${source}\nAPI Token:   ${key}`,
  },
  {
    id: "wazuh",
    stem: "wazuh",
    name: "Wazuh",
    page: "connect/other-tools.md#wazuh",
    label: "In Wazuh 4, add this to ossec.conf on the manager, and restart it. For Wazuh 5, use this URL as the manual describes.",
    text: ({ api, key, source }) => `<integration>
  <name>shuffle</name>
  <hook_url>${api}/sources/wazuh/${source}?authkey=${key}</hook_url>
  <level>10</level>
  <alert_format>json</alert_format>
</integration>`,
  },
  {
    id: "netdata",
    stem: "netdata",
    name: "Netdata",
    page: "connect/other-tools.md#netdata",
    label: "Add this to health_alarm_notify.conf of each agent.",
    text: ({ api, key }) =>
      `SEND_OPSGENIE="YES"\nOPSGENIE_API_URL="${api.replace(/\/api\/v1$/, "")}"\nOPSGENIE_API_KEY="${key}"\ncase "$roles" in silent | disabled) SEND_OPSGENIE="NO" ;; esac`,
  },
  {
    id: "librenms",
    stem: "librenms",
    name: "LibreNMS",
    page: "connect/other-tools.md#librenms",
    label: "Add an alert transport of the type Opsgenie with this URL.",
    text: ({ api, key, source }) => `${api}/sources/librenms/${source}?authkey=${key}`,
  },
  {
    id: "script",
    stem: "script",
    name: "curl",
    page: "connect/scripts.md",
    label: "Run this on any host.",
    text: ({ api, key, source }) =>
      `curl -sS --fail-with-body --retry 5 ${api}/events \\\n  -H 'X-Canopsis-Authkey: ${key}' \\\n  -H 'Content-Type: application/json' \\\n  -d '${JSON.stringify({ connector: "shell", connector_name: source, ...EVENT })}'`,
  },
];

/**
 * Returns the stem with the first number that no account and no source has.
 * @param {string} stem
 */
async function proposeName(stem) {
  const query = { search: stem, limit: 1000 };
  const [accounts, sources] = await Promise.all([optionalItems("/api/v1/users", query), optionalItems("/api/v1/source-health", query)]);
  const taken = new Set([...accounts.map((account) => account.id), ...sources.map((source) => source.name.split("/").pop())]);
  let number = 1;
  while (taken.has(`${stem}${number}`)) number += 1;
  return `${stem}${number}`;
}

export function ConnectTool() {
  const [tool, setTool] = useState(/** @type {Tool | null} */ (null));
  const [name, setName] = useState("");
  const [error, setError] = useState("");
  const [accounts, setAccounts] = useState(/** @type {Record<string, {id: string, authkey: string}>} */ ({}));
  const done = useStore(progress);
  // The checklist only knows whether any tool has sent an event, so it cannot confirm a second tool.
  const [isFirstTool] = useState(!done?.tool);
  const account = tool && accounts[tool.id];
  const choose = async (/** @type {Tool} */ chosen) => {
    setName(await proposeName(chosen.stem));
    setError("");
    setTool(chosen);
  };
  const create = async (/** @type {Tool} */ chosen) => {
    const { data } = await post(TOOL_ACCOUNTS, { id: name });
    setAccounts({ ...accounts, [chosen.id]: data[0] });
  };
  const submit = (/** @type {Event} */ event) => {
    event.preventDefault();
    if (tool) create(tool).catch((failure) => setError(failure.message));
  };
  return html`<div class="connect-tool">
    <div class="actions" role="group" aria-label=${t("Tool")}>
      ${TOOLS.map((offered) => html`<button aria-pressed=${offered === tool} onClick=${() => choose(offered).catch(complain)}>${offered.name}</button>`)}</div>
    ${
      tool &&
      !account &&
      html`<form class="actions" onSubmit=${submit}>
        <label>${t("Name")} <input name="id" required value=${name} onInput=${(/** @type {any} */ event) => setName(event.currentTarget.value)} /></label>
        <button class="main">${t("Create its account")}</button></form>
      ${error && html`<p class="error" role="alert">${error}</p>`}`
    }
    ${tool && account && html`<${Instructions} key=${tool.id} tool=${tool} account=${account} />`}
    ${account && isFirstTool && html`<p role="status"><b>${done?.tool ? t("An event has arrived.") : t("Waiting for the first event…")}</b></p>`}
    <p><${ManualLink} page=${tool?.page ?? "connect-a-tool.md"}>${t("See the manual")}<//></p>
  </div>`;
}

/** @param {{tool: Tool, account: {id: string, authkey: string}}} props */
function Instructions({ tool, account }) {
  const api = publicAddress("/api/v1");
  const urls = /** @type {string[]} */ (/** @type {any} */ (progress.value)?.web_urls ?? []);
  const lacksCommonAddress = urls.length > 1;
  const servers = (lacksCommonAddress ? urls : [api]).map((url) => new URL(url));
  return html`<p>${t(tool.label)}</p><${Copied} text=${tool.text({ api, key: account.authkey, source: account.id, servers })} />
    ${
      lacksCommonAddress &&
      !tool.takesAllServers &&
      html`<p class="error">${t("This tool takes one URL, so it cannot send while that host is down.")}
        <${ManualLink} page="production.md#one-address">${t("Give the site one address")}<//></p>`
    }
    ${tool.id === "alertmanager" && html`<${AlertmanagerAddress} source=${account.id} />`}
    ${tool.watchdog && html`<p>${t(tool.watchdog.label)}</p><${Copied} text=${tool.watchdog.text} />`}
    <p><small>${t("The key is not shown again. It can only send, and its account is listed under Tools.")}</small></p>`;
}
