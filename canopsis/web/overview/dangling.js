/** The stored names that lead nowhere, each with a link to where it is corrected. */
import { ITEM_KINDS } from "../base/directory.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";

/** @typedef {{kind: string, id: string, item_name: string, name: string, reason: string, suggestions: string[]}} Dangling */

const REFRESH_MS = 30_000;
const MAX_ROWS = 10;

/** @param {Dangling} entry */
function describe({ kind, item_name: item, name, reason, suggestions: [id] }) {
  /** @type {Record<string, string>} */
  const texts = {
    missing: t("{name} does not exist, but is named in: {item}", { name, item: ITEM_KINDS[kind]?.text(item) }),
    condition: t("{name} matches the name of a team, but not its id, in: {item}", { name, item: ITEM_KINDS[kind]?.text(item) }),
    undeclared: t("The team {name} is not declared, so its alarms go to the next step or the fallback.", { name }),
    unreported: t("The parent {name} has never reported, and is in no inventory.", { name }),
    spelling: t("Hosts have the team {name}, but scopes match only its id. Write {id} on the hosts and in the roles.", { name, id }),
  };
  return texts[reason];
}

/** @param {Dangling} entry @returns {Record<string, string>} */
function placeOf({ kind, id, name, reason }) {
  if (reason === "unreported") return { screen: "entities", parent: name };
  if (reason === "undeclared") return { screen: "teams" };
  return id ? { screen: ITEM_KINDS[kind]?.screen ?? "config", item: id } : { screen: "entities", team: name };
}

/** @param {any} entry */
const row = (entry) =>
  html`<li><div><a href=${link(placeOf(entry))} onClick=${follow}>${describe(entry)}</a>
    ${entry.reason !== "spelling" && entry.suggestions.length > 0 && html`<p>${t("Did you mean {name}?", { name: entry.suggestions[0] })}</p>`}</div></li>`;

export function DanglingReferences() {
  const { page } = usePage("/api/v1/dangling-references", { limit: MAX_ROWS }, REFRESH_MS);
  if (!page?.total) return null;
  const title = t("Names that lead nowhere");
  const hidden = page.total - page.data.length;
  return html`<section class="card safety-check" aria-label=${title}><h2>${title}</h2><ul>${page.data.map(row)}</ul>
    ${hidden > 0 && html`<p class="empty">${t("{count} more", { count: hidden })}</p>`}</section>`;
}
