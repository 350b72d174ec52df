/** The share of recent time in which an entity was OK, without its maintenance. */
import { get } from "../base/api.js";
import { html } from "../base/html.js";
import { mayRead, useLoaded } from "../base/loading.js";
import { locale, t } from "../base/text.js";
import { Moment } from "../ui/format.js";

const PATH = "/api/v1/availability";
const DAYS = [7, 30];
const DAY = 86_400;

/** @param {number} share rounded down: 100 % means no outage at all */
const percent = (share) => (Math.floor(share * 1e4) / 1e4).toLocaleString(locale(), { style: "percent", maximumFractionDigits: 2 });

/** @param {Record<string, any>} report without a measured time */
const whyNone = ({ exact, seconds }) => (!exact ? t("History unavailable") : seconds.maintenance ? t("Maintenance") : t("No data"));

/** @param {{id: string}} props */
export function Availability({ id }) {
  const read = async (/** @type {number} */ days) => ({ days, ...(await get(PATH, { entity_id: id, from: `-${days}d` })).data[0] });
  const found = useLoaded(mayRead(PATH) && (() => Promise.all(DAYS.map(read))), id).value ?? [];
  const isShort = (/** @type {Record<string, any>} */ each) => each.to - each.from < each.days * DAY - 60;
  return found.length > 0 && html`<section aria-label=${t("Availability")}><h3>${t("Availability")}</h3>
    <dl>${found.map((each) => html`<dt>${t("Last {days} days", each)}</dt>
      <dd>${each.availability === null ? whyNone(each) : percent(each.availability)} ${each.availability !== null && isShort(each) && html`<small>${t("Measured since:")} <${Moment} at=${each.from} /></small>`}</dd>`)}</dl></section>`;
}
