/** The share of recent time in which an entity was OK, without its maintenance. */
import { get } from "../base/api.js";
import { operation } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { locale, t } from "../base/text.js";
import { Moment } from "../ui/format.js";
import { complain } from "../ui/toast.js";

const PATH = "/api/v1/availability";
const DAYS = [7, 30];
const DAY = 86_400;

/** @param {number} share rounded down: 100 % means no outage at all */
const percent = (share) => (Math.floor(share * 1e4) / 1e4).toLocaleString(locale(), { style: "percent", maximumFractionDigits: 2 });

/** @param {{id: string}} props */
export function Availability({ id }) {
  const [found, setFound] = useState(/** @type {Record<string, any>[]} */ ([]));
  const read = async (/** @type {number} */ days) => ({ days, ...(await get(PATH, { entity_id: id, from: `-${days}d` })).data[0] });
  useEffect(() => void (may(operation("GET", PATH)) && Promise.all(DAYS.map(read)).then(setFound, complain)), [id]);
  const isShort = (/** @type {Record<string, any>} */ each) => each.to - each.from < each.days * DAY - 60;
  return found.length > 0 && html`<section aria-label=${t("Availability")}><h3>${t("Availability")}</h3>
    <dl>${found.map((each) => html`<dt>${t("Last {days} days", each)}</dt>
      <dd>${each.availability === null ? "–" : percent(each.availability)} ${isShort(each) && html`<small>${t("Measured since:")} <${Moment} at=${each.from} /></small>`}</dd>`)}</dl></section>`;
}
