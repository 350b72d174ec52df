/** Turns the MCP server on, and shows the text that connects an AI assistant to it. */
import { call, post, publicAddress } from "../base/api.js";
import { operation, pathOfOne, placeOf } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { Copied } from "../ui/copy.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain } from "../ui/toast.js";

/** @typedef {{enabled?: boolean, allow_actions?: boolean, description?: string}} Settings */

/** @param {{screen: import("../base/route.js").Screen}} props */
export function Assistants({ screen }) {
  const { page, error, reload } = usePage(screen.path);
  const [key, setKey] = useState("");
  if (!page) return html`<main class="setup"><${NotLoaded} error=${error} /></main>`;

  const { enabled, allow_actions, description } = /** @type {Settings} */ (page.data[0] ?? {});
  const itemPath = pathOfOne(screen.path);
  const save = (/** @type {Settings} */ values) =>
    call("PUT", placeOf(itemPath, "default"), { body: { description, ...values } }).then(reload, complain);
  const switchTo = (/** @type {Settings} */ values, /** @type {string} */ label) =>
    may(operation("PUT", itemPath)) && html`<button class=${enabled ? "" : "main"} onClick=${() => save(values)}>${label}</button>`;
  const createKey = () =>
    post("/api/v1/me/keys", { id: `assistant-${Date.now()}`, role: "reader" }).then(({ data }) => setKey(data[0].authkey), complain);

  return html`<main class="setup assistants" tabindex="0"><div>
    <h1>${t(screen.title)}</h1>
    <p>${t("Ask your own assistant what is broken, what changed and who is on call. What it reads goes to its provider.")}</p>
    <ol>
      <li class=${enabled ? "done" : ""}>
        <div><h2>${t(enabled ? "The MCP server is on" : "The MCP server is off")}</h2>
          <p>${t(enabled ? "Assistants with an API key can connect and read." : "An administrator can turn it on.")}</p></div>
        ${switchTo({ enabled: !enabled }, t(enabled ? "Turn off" : "Turn on"))}
      </li>
      <li class=${key ? "done" : ""}>
        <div><h2>${t("Connect your assistant")}</h2>
          <p>${t(key ? "Paste this into its MCP configuration. The key is not shown again. You can revoke it under My API keys." : "Its key sees no more than you do.")}</p></div>
        ${key ? html`<${ClientConfiguration} authkey=${key} />` : enabled && html`<button class="main" onClick=${createKey}>${t("Create a read-only key")}</button>`}
      </li>
      <li class=${allow_actions ? "done" : ""}>
        <div><h2>${t(allow_actions ? "Assistants can act" : "Assistants can only read")}</h2>
          <p>${t("Actions are optional: acknowledge, comment and snooze, with an operator's key. Text in an alarm can trick an assistant into using them.")}</p></div>
        ${enabled && switchTo({ enabled, allow_actions: !allow_actions }, t(allow_actions ? "Forbid actions" : "Allow actions"))}
      </li>
    </ol>
  </div></main>`;
}

/** @param {{authkey: string}} props */
function ClientConfiguration({ authkey }) {
  const [chosen, setChosen] = useState(0);
  const url = publicAddress("/mcp");
  const direct = { type: "http", url, headers: { Authorization: `Bearer ${authkey}` } };
  // Claude Desktop's file only starts local programs. On Windows, it splits an argument at a space.
  const bridge = {
    command: "npx",
    args: ["-y", "mcp-remote", url, "--header", `Authorization:\${CANOPSIS_AUTH}`, ...(url.startsWith("http:") ? ["--allow-http"] : [])],
    env: { CANOPSIS_AUTH: `Bearer ${authkey}` },
  };
  const clients = [
    { name: "Claude Code, Cursor", file: { mcpServers: { canopsis: direct } } },
    { name: "Claude Desktop", file: { mcpServers: { canopsis: bridge } } },
    { name: "VS Code", file: { servers: { canopsis: direct } } },
  ];
  return html`<select aria-label=${t("Your assistant")} onChange=${(/** @type {any} */ event) => setChosen(event.currentTarget.selectedIndex)}>
      ${clients.map(({ name }) => html`<option>${name}</option>`)}</select>
    <${Copied} text=${JSON.stringify(clients[chosen]?.file, null, 2)} />`;
}
