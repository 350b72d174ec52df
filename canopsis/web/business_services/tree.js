/** The members of a business service, as a tree that opens down to the failing checks. */
import { html, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { HealthMarks, HealthState, memberName, membersOk, pathOf, whyNoData } from "./health.js";

/** @typedef {import("./health.js").Health} Health */

const TREE_REFRESH_MS = 10_000;

/** Branches open by themselves only near the top, and only if they are few: each costs a request. */
const MAX_OPEN_DEPTH = 4;
const MAX_OPEN_BRANCHES = 3;

/** @param {string} id @param {string} at a past moment in seconds, or empty for now */
export const useLevel = (id, at) =>
  usePage(`${pathOf(id)}/tree`, { at }, at ? 0 : TREE_REFRESH_MS, "/api/v1/business-services/{rule_id}/tree");

/** @param {{level: Health, at?: string, depth?: number}} props */
export function Members({ level, at = "", depth = 0 }) {
  const unlisted = level.total - level.members.length;
  const failing = level.failing - level.members.filter((/** @type {Health} */ each) => each.state).length;
  const member = (/** @type {Health} */ each, /** @type {number} */ index) =>
    html`<${Member} key=${each.entity_id || each.name} member=${each} at=${at} depth=${depth}
      opens=${each.is_cause && depth < MAX_OPEN_DEPTH && index < MAX_OPEN_BRANCHES} />`;
  return html`<ul class="members">${level.members.map(member)}
    ${failing > 0 && html`<li><small>${t("{count} more that is not OK|{count} more that are not OK", { count: failing })}</small></li>`}
    ${unlisted > failing && html`<li><small>${t("{count} more that is OK|{count} more that are OK", { count: unlisted - failing })}</small></li>`}</ul>`;
}

/** @param {{member: Health, at: string, depth: number, opens: boolean}} props */
function Member({ member, at, depth, opens }) {
  const [chosen, setChosen] = useState(/** @type {boolean | null} */ (null));
  const isOpen = chosen ?? opens;
  const name = memberName(member);
  const hasBranch = Boolean(member.business_service) && member.no_data !== "missing";
  const target = targetOf(member, at);
  const expander = html`<button type="button" class="expander" aria-expanded=${isOpen} aria-label=${t("Members of {name}", { name })}
    onClick=${() => setChosen(!isOpen)}></button>`;
  return html`<li><div>${hasBranch ? expander : html`<span class="expander"></span>`}<${HealthState} health=${member} short=${true} />
      <span>${target ? html`<a href=${link(target)} onClick=${follow}>${name}</a>` : name}
        ${member.weight > 1 && html` <small>×${member.weight}</small>`} <${HealthMarks} health=${member} />
        <small class="detail">${member.no_data ? whyNoData(member) : member.output}</small></span></div>
    ${hasBranch && isOpen && html`<${Branch} id=${member.business_service} at=${at} depth=${depth + 1} />`}</li>`;
}

/** @param {Health} member @param {string} at @returns {Record<string, string> | null} */
function targetOf({ business_service: id, alarm_id: alarm, entity_id: entity, no_data: reason }, at) {
  if (!entity || reason === "missing") return null;
  if (id) return { screen: "business-services", item: id, at };
  return alarm ? { entity_id: entity, show: "all", item: alarm } : { screen: "entities", item: entity };
}

/** @param {{id: string, at: string, depth: number}} props */
function Branch({ id, at, depth }) {
  const { page, error } = useLevel(id, at);
  if (!page) return error && html`<p class="error">${error}</p>`;
  return html`<${Members} level=${page.data[0]} at=${at} depth=${depth} />`;
}

/** @param {{health: Health}} props */
export const Summary = ({ health }) =>
  html`<p class="health-summary"><${HealthState} health=${health} /> <${HealthMarks} health=${health} />
    <span>${health.no_data ? whyNoData(health) : membersOk(health)}</span></p>`;
