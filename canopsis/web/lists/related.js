/** An entity's open alarms, newest events and metrics. */
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { DETAILS_REFRESH_MS, usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { totalOf } from "../ui/format.js";
import { Metrics } from "../ui/metrics.js";
import { Table } from "./table.js";

const FEW = 5;

/** @type {{name: string, screen: string, path: string, columns: string}[]} */
const PARTS = [
  { name: "Open alarms", screen: "", path: "/api/v1/alarms", columns: "state resource output created" },
  { name: "Newest events", screen: "events", path: "/api/v1/events", columns: "state resource output timestamp" },
];

/** @param {{entity: Record<string, any>}} props */
export function Related({ entity }) {
  return html`${entity.type === "resource" && html`<${Metrics} query=${{ entity_id: entity._id, limit: FEW }} />`}
    ${PARTS.map((part) => html`<${Part} key=${part.path} part=${part} entity=${entity} />`)}`;
}

/** @param {{part: typeof PARTS[number], entity: Record<string, any>}} props */
function Part({ part, entity }) {
  const { name, screen, path, columns } = part;
  const listed = operation("GET", path);
  // All of a host is what a component has, not what it says of itself alone.
  const isWhole = entity.type === "component" && listed?.parameters.some((each) => each.name === "component");
  /** @type {Record<string, string>} */
  const filter = isWhole ? { component: entity.name } : { entity_id: entity._id };
  const { page: found } = usePage(path, { ...filter, limit: FEW }, DETAILS_REFRESH_MS);
  if (!found) return "";
  return html`<section class="related"><h3><a href=${link({ screen, ...filter })} onClick=${follow}>${t(name)}</a> <small>${totalOf(found)}</small></h3>
    ${found.data.length > 0 && html`<${Table} rows=${found.data} columns=${columns} label=${t(name)} />`}</section>`;
}
