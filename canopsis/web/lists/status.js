/** The status screen. */
import { getOne } from "../base/api.js";
import { html, useEffect, useState } from "../base/html.js";
import { t } from "../base/text.js";
import { Metrics } from "../ui/metrics.js";
import { complain } from "../ui/toast.js";
import { Table } from "./table.js";

const AGAIN = 5000;
/** What the engines say of their own speed. */
const RATES = { search: "Engine_ cps_evt_per_sec", limit: 20 };
/** @type {[string, string, string][]} what is shown of the answer, and with which columns */
const PARTS = [
  ["silent_sources", "Silent sources", "connector connector_name silent_since"],
  ["servers", "Servers", "name version hosts reachable error blocked"],
  ["engines", "Engines", "process host state alive partitions"],
  ["queues", "Queues", "name messages consumers exists"],
  ["sources", "Sources", "source accepted refused"],
];

export function Status() {
  const [site, setSite] = useState(/** @type {any} */ (null));
  useEffect(() => {
    const read = () => getOne("/api/v1/status").then(setSite, complain);
    const timer = setInterval(read, AGAIN);
    read();
    return () => clearInterval(timer);
  }, []);
  return html`<main class="things status"><div class="tools"><h1>${t("Status")}</h1>${site && html`<span class="count">Canopsis ${site.version}</span>`}</div>
    ${site && html`<section class="list" tabindex="0" aria-label=${t("Status")}>
      <${Problems} problems=${site.problems} />
      ${PARTS.filter(([name]) => site[name].length).map(([name, title, columns]) => html`<h2>${t(title)}</h2><${Table} rows=${site[name]} columns=${columns} label=${t(title)} />`)}
      <${Metrics} query=${RATES} of=${true} />
    </section>`}</main>`;
}

/** @param {{problems: {severity: string, where: string, what: string, todo: string}[]}} props */
function Problems({ problems }) {
  if (!problems.length) return html`<p class="fine"><span class="state ok"><i class="mark"></i></span> ${t("No problems found.")}</p>`;
  return html`<ul class="problems">${problems.map((each) => html`<li class=${each.severity}><b>${each.where}</b> ${each.what}<p>${each.todo}</p></li>`)}</ul>`;
}
