/** Custom roles, and the rights of the built-in ones. */
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { t } from "../base/text.js";
import { List } from "./list.js";
import { Table } from "./table.js";

const PATH = "/api/v1/rights";
const SHIPPED = ["reader", "operator", "admin", "send-only"];

/** Returns what a role covers if its scope has no entries, which looks the same whether it was emptied or never set. */
function reachWithoutEntries(/** @type {Record<string, any>} */ { perimeter, facts }) {
  if (perimeter?.length || facts?.length) return "";
  return perimeter || facts ? t("No host, because the scope is empty. Enter * for every host.") : t("Everything");
}

/**
 * Adds a sentence to the form of a role that says what a scope without entries covers.
 * @param {Record<string, any>} schema
 */
export const formOf = (schema) => ({
  ...schema,
  "x-summary": (/** @type {Record<string, any>} */ role) => reachWithoutEntries(role) && t("Scope: {reach}", { reach: reachWithoutEntries(role) }),
});

const CELLS = { perimeter: (/** @type {Record<string, any>} */ role) => reachWithoutEntries(role) || (role.perimeter ?? []).join(", ") };

/** @param {{screen: import("../base/route.js").Screen}} props */
export function Roles({ screen }) {
  /** @type {Record<string, any>[]} */
  const rights = usePage(PATH).page?.data ?? [];
  const rows = rights.map(({ right, roles, send_only }) => ({ id: right, right, ...Object.fromEntries(SHIPPED.map((each) => [each, roles.includes(each)])), "send-only": send_only }));
  const roles = SHIPPED.join(", ");
  const name = t("Rights of the built-in roles {roles}", { roles });
  return html`${rows.length > 0 && html`<aside class="shipped" aria-label=${name}><details><summary>${name}</summary>
      <div tabindex="0"><${Table} rows=${rows} columns=${`right ${SHIPPED.join(" ")}`} label=${name} /></div></details></aside>`}
    <${List} screen=${screen} cells=${CELLS} />`;
}
