/** What the list and the details show of a group: its size, its cause, and why. */
import { personName } from "../../base/directory.js";
import { html, useMemo } from "../../base/html.js";
import { change, follow, link, route } from "../../base/route.js";
import { useStore } from "../../base/store.js";
import { number, t } from "../../base/text.js";
import { findProblems } from "../model/problems.js";
import { affectedText, groupTitle } from "../naming.js";
import { causeOf, countProblems, isFolded, isSimilar, leads, newBehind } from "./folding.js";

/** @typedef {import("../model/alarm_set.js").Row} Row */
/** @typedef {import("../model/alarm_list.js").AlarmList} AlarmList */

const MEMBER_RULE = "(business service)";

const LINKS = [
  { name: "parent", label: "the parent {detail} is down" },
  { name: "host", label: "the host {detail} is down" },
  { name: "cause", label: "the rule {detail} names the cause" },
  { name: "field", label: "the rule {detail} finds the same fields" },
  { name: "hand", label: "grouped by {detail}" },
];

/** @param {{by: string, detail: string}} found the `cause` or the `followers` of an alarm */
const why = ({ by, detail }) =>
  detail === MEMBER_RULE ? t("a member of a business service fails") : t(LINKS.find((each) => each.name === by)?.label ?? by, { detail: by === "hand" ? personName(detail) : detail });

/** @param {number} count */
const alarms = (count) => t("{count} alarm|{count} alarms", { count });

/** @param {number} count */
const burning = (count) => t("{count} is still active|{count} are still active", { count });

/** @param {Row} cause */
const ofFollowers = (cause) => link({ cause: cause._id, show: cause.open ? "" : "all" });

/**
 * What a row says of its group. That of a folded cause opens it; if the search finds none of its followers, it lists them.
 * @param {{alarm: Row, list: AlarmList, isInside: boolean}} props
 */
export function InRow({ alarm, list, isInside }) {
  if (!leads(alarm)) return causeOf(alarm) && !isInside ? html`<span class="tag" title=${why(alarm.cause)}>${t(isSimilar(alarm) ? "similar to {name}" : "behind {name}", alarm.cause)}</span>` : "";
  const group = alarm.followers;
  const here = list.problems.followers.get(alarm._id)?.filter((row) => !list.alarms.goneIds.has(row._id)).length ?? 0;
  const press = (/** @type {MouseEvent} */ event) => (event.stopPropagation(), here ? list.toggleFollowers(alarm._id) : follow(event));
  // A line counts its cause too, as the overview, the counter and the actions do.
  const whole = alarms(group.alarms + 1);
  const size = here < group.alarms && !list.options.isUnfiltered ? t("{part} of {whole}", { part: number(here + 1), whole }) : whole;
  const fresh = newBehind(alarm, list.problems.followers.get(alarm._id)?.filter((row) => !list.alarms.goneIds.has(row._id)));
  if (alarm.isStandIn && group.by === "field") return html`<button class="tag followers" tabindex="-1" aria-expanded=${list.expandedIds.has(alarm._id)} onClick=${press}>${alarms(here)}</button>`;
  if (alarm.isStandIn) return html`<button class="tag followers" tabindex="-1" aria-expanded=${list.expandedIds.has(alarm._id)} onClick=${press}>${t(route.value.unhandled ? "{count} new behind {name}" : "{count} behind {name}", { count: here, name: alarm.component })}</button>`;
  // "The parent is down" explains a follower. The cause's own output says what is wrong with it.
  const reason = affectedText(group) || (["parent", "host", "field"].includes(group.by) || group.detail === MEMBER_RULE ? "" : why(group));
  const note = alarm.state || !group.burning ? reason : t("OK again; {burning}", { burning: burning(group.burning) });
  return html`${here ? html`<button class="tag followers" tabindex="-1" aria-expanded=${list.expandedIds.has(alarm._id)} onClick=${press}>${size}</button>`
    : html`<a class="tag followers" tabindex="-1" href=${ofFollowers(alarm)} onClick=${press}>${t(group.similar ? "{count} similar|{count} similar" : "{count} behind it", { count: group.alarms })}</a>`}
    ${fresh > 0 && html`<span class="tag fresh">${t("{count} new", { count: fresh })}</span>`}${note && html`<span class="why">${note}</span>`}`;
}

/**
 * The counter that tells both: the lines, and the alarms that they stand for.
 * @param {{list: AlarmList}} props
 */
export function Counter({ list }) {
  const rows = useStore(list.tally);
  const counts = useMemo(() => {
    const { heads, followers: behind } = findProblems(rows ?? [], list.options);
    return { lines: heads.length, standIns: heads.filter((row) => row.isStandIn).length, unhandled: countProblems(rows ?? []), hidden: [...behind.values()].reduce((sum, each) => sum + each.length, 0) };
  }, [rows]);
  const folded = isFolded(useStore(route));
  return counts.hidden > 0 && html`<button class="causes" aria-pressed=${folded} title=${t("One line for each problem")} onClick=${switchFolding}>
    ${t("{count} problem|{count} problems", { count: counts.lines })}${counts.unhandled < counts.lines && ` (${t("{count} unhandled", { count: counts.unhandled })})`}, ${alarms(counts.lines - counts.standIns + counts.hidden)}</button>`;
}

export const switchFolding = () => change({ fold: isFolded(route.value) ? "false" : "" });

/**
 * The group of an alarm in sentences, for its details.
 * @param {{alarm: Row, children?: any}} props `children` are what can be done to an open follower
 */
export function InDetails({ alarm, children }) {
  const { cause, followers: group } = alarm;
  const state = useStore(route);
  if (cause) {
    // In a group of similar alerts, `alarm_id` only heads the line. A real cause is then in `root_id`.
    const isWithCause = cause.root_id && cause.root_id !== cause.alarm_id;
    const linkTo = (/** @type {string} */ item, /** @type {string} */ text) => html`<a href=${link({ ...state, item })} onClick=${follow}>${text}</a>`;
    return html`<div class="explained">${t(isSimilar(alarm) ? "Similar to" : "Probably caused by")} ${isWithCause ? linkTo(cause.root_id, t("another alarm")) : linkTo(cause.alarm_id, cause.name)} (${why(cause)}).
      ${alarm.open && html`<div class="corrections">${children}</div>`}</div>`;
  }
  return group && html`<p class="explained">${alarm.open && group.title && html`<b>${groupTitle(group.title)}</b><br />`}${t(group.similar ? "Listed together with" : "Probably the cause of")} <a href=${ofFollowers(alarm)} onClick=${follow}>${t("{count} more alarm|{count} more alarms", { count: group.alarms })}</a>
    ${group.hosts > 0 && ` ${t("on {count} other host|on {count} other hosts", { count: group.hosts })}`}${["parent", "host"].includes(group.by) ? "" : ` (${why(group)})`}.
    ${alarm.open && group.burning < group.alarms && ` ${burning(group.burning)}.`}
    ${alarm.open && isFolded(state) && ` ${t("Actions apply to all of them.")}`}</p>`;
}
