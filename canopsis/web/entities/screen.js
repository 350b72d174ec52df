/** The list of entities, with their facts as columns. */
import { address } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { change, filterOf, route } from "../base/route.js";
import { t, title } from "../base/text.js";
import { usesSemicolons } from "../lists/csv.js";
import { List } from "../lists/list.js";
import { Menu } from "../ui/menu.js";
import { Detail } from "./detail.js";
import { Fact, INFO, infosOf, NAMED, nameOf, ownOf, PATH, statusOf, titleOf, valueOf } from "./facts.js";
import { edit } from "./form.js";
import { begin, IMPORTS } from "./import.js";

/** @typedef {import("./facts.js").Entity} Entity */

/** Infos that are columns until somebody chooses. */
const USUAL = 3;

/** @param {{screen: import("../base/route.js").Screen}} props */
export const Entities = ({ screen }) => html`<${List} screen=${screen} columnsOf=${columnsOf} seenIn=${seenIn} details=${Detail}
  tools=${(/** @type {() => void} */ done, /** @type {Entity[]} */ rows) => html`<${Tools} rows=${rows} done=${done} />`} />`;

/** @param {Entity[]} rows @returns {string[]} their infos, the most frequent first */
function infosIn(rows) {
  const counts = new Map();
  for (const fact of rows.flatMap(infosOf)) counts.set(fact, (counts.get(fact) ?? 0) + 1);
  return [...counts.keys()].sort((one, other) => counts.get(other) - counts.get(one));
}

/** @param {Entity[]} rows @returns {string[]} the facts that are columns; tabs separate them, because names may have commas */
const chosen = (rows) => route.value.columns?.split("\t").filter(Boolean) ?? [...NAMED, ...infosIn(rows).slice(0, USUAL)];

/** @param {Entity[]} rows @returns {import("../lists/table.js").Column[]} */
const columnsOf = (rows) => [
  { name: "name", heading: title("name"), cell: (entity) => nameOf(entity._id) },
  { name: "type", heading: title("type"), cell: (entity) => title(entity.type) },
  { name: "status", heading: t("Monitoring"), cell: (entity) => statusOf(entity) || t("Enabled") },
  ...chosen(rows).map((fact) => ({ name: fact, heading: titleOf(fact), cell: (/** @type {Entity} */ entity) => html`<${Fact} entity=${entity} fact=${fact} />` })),
];

/** @param {Entity[]} rows @param {string} name of a parameter @returns {string[]} what a search suggests for it */
function seenIn(rows, name) {
  if (name === `${INFO}NAME`) return infosIn(rows);
  const fact = { tag: "tags", parent: "parents", origin: "origins" }[name] ?? name;
  return [...new Set(rows.flatMap((each) => [ownOf(each, fact) ?? [], valueOf(each.inherited, fact) ?? []].flat().map(String)))].sort();
}

/** @param {{rows: Entity[], done: () => void}} props */
function Tools({ rows, done }) {
  const now = chosen(rows);
  const toggle = (/** @type {string} */ fact) => change({ columns: (now.includes(fact) ? now.filter((each) => each !== fact) : [...now, fact]).join("\t") || "\t" });
  const { sort: _, ...filter } = filterOf(route.value);
  const separator = usesSemicolons() ? "semicolon" : "";
  return html`<${Menu} label=${t("Columns")} plain=${true}>
      ${[...new Set([...NAMED, ...infosIn(rows), ...now])].map((fact) => html`<label><input type="checkbox" checked=${now.includes(fact)} onChange=${() => toggle(fact)} />${titleOf(fact)}</label>`)}<//>
    <${Menu} label=${t("Export")}>
      <a download href=${address("/api/v1/entity-exports/csv", { ...filter, separator })}>${t("CSV for a spreadsheet")}</a>
      <a download href=${address("/api/v1/entity-exports/json", filter)}>JSON</a><//>
    ${may(operation("POST", IMPORTS)) && html`<button onClick=${() => begin(done)}>${t("Import")}</button>`}
    ${may(operation("POST", PATH)) && html`<button class="main" onClick=${() => edit(null, done)}>${t("New")}</button>`}`;
}
