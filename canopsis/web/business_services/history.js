/** The recent days of a business service: a bar for each, and a list of those with an outage. */
import { dayNamed, format } from "../base/days.js";
import { html, useEffect, useRef, useState } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link, route } from "../base/route.js";
import { t } from "../base/text.js";
import { ownZone } from "../base/zones.js";
import { lasted } from "../ui/format.js";
import { NotLoaded } from "../ui/placeholder.js";
import { BUSINESS_SERVICES, pathOf } from "./health.js";

/** @typedef {{day: string, condition: string, outage_seconds: number, longest_outage_start: number | null}} Day */

const DAYS = 30;
const REFRESH_MS = 60_000;

/** @type {Record<string, {label: string}>} */
const CONDITIONS = {
  operational: { label: "Operational" },
  degraded: { label: "Degraded" },
  outage: { label: "Outage" },
  maintenance: { label: "Maintenance" },
  no_data: { label: "No data" },
};

/** @param {string} id */
const useDays = (id) =>
  usePage(`${pathOf(id)}/history`, { days: DAYS, timezone: ownZone() }, REFRESH_MS, `${BUSINESS_SERVICES}/{rule_id}/history`);

const heading = () => t("Last {count} days", { count: DAYS });

/** @param {Day} day */
const dateInWords = ({ day }) => format({ weekday: "short", day: "numeric", month: "short" }).format(dayNamed(day).date);

/** @param {Day} day */
const conditionInWords = ({ condition, outage_seconds: seconds }) =>
  seconds ? t("down for {duration}", { duration: lasted(seconds) }) : t(CONDITIONS[condition].label);

/** @param {{days: Day[]}} props */
function Bars({ days }) {
  const count = days.filter((day) => day.outage_seconds).length;
  return html`<div class="day-bars" role="img" aria-label=${t("{count} day with an outage|{count} days with an outage", { count })}>
    ${days.map((day) => html`<i data-condition=${day.condition} title=${`${dateInWords(day)} · ${conditionInWords(day)}`}></i>`)}</div>`;
}

export const HistoryLegend = () =>
  html`<p class="day-legend"><b>${heading()}</b>
    ${Object.entries(CONDITIONS).map(([name, { label }]) => html`<span><i data-condition=${name}></i>${t(label)}</span>`)}</p>`;

/**
 * The bars in a row of the list. Each row costs a request, so only those on the screen load theirs.
 * @param {{id: string}} props
 */
export function RowHistory({ id }) {
  const box = useRef(/** @type {any} */ (null));
  const [isVisible, setVisible] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => setVisible(Boolean(entries.at(-1)?.isIntersecting)));
    observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  return html`<div class="row-history" ref=${box}>${isVisible && html`<${LoadedBars} id=${id} />`}</div>`;
}

/** @param {{id: string}} props */
function LoadedBars({ id }) {
  const { page, error } = useDays(id);
  if (error) return html`<small title=${error}>${t("The history could not be loaded.")}</small>`;
  return page && html`<${Bars} days=${page.data} />`;
}

/**
 * The history in the details. A day with an outage links to the tree as it was when its longest outage began.
 * @param {{id: string}} props
 */
export function History({ id }) {
  const { page, error } = useDays(id);
  /** @type {Day[]} */
  const days = page?.data ?? [];
  const outageDays = days.filter((day) => day.outage_seconds).reverse();
  const row = (/** @type {Day} */ day) =>
    html`<li><a href=${link({ ...route.value, at: String(day.longest_outage_start) })} onClick=${follow}>${dateInWords(day)}</a>${conditionInWords(day)}</li>`;
  return html`<section aria-label=${heading()}><h3>${heading()}</h3>
    ${!page && html`<${NotLoaded} error=${error} />`}
    ${page && html`<${Bars} days=${days} /><ul class="outages">${outageDays.map(row)}</ul>`}</section>`;
}
