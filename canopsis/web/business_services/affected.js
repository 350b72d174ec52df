/** In the details of an alarm or a host: the business services that contain it, with their present states. */
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { follow, link } from "../base/route.js";
import { t } from "../base/text.js";
import { BUSINESS_SERVICES, HealthMarks, HealthState, REFRESH_MS } from "./health.js";

const MAX_SHOWN = 20;

/** @param {{subject: Record<string, any>}} props an alarm or an entity */
export function Affected({ subject }) {
  const own = subject.component === "business-services" && (subject.resource ?? (subject.type === "resource" && subject.name));
  const ids = [...(own ? [own.replace(/ error budget$/, "")] : []), ...(subject.business_services ?? [])];
  return ids.length > 0 && html`<${Listed} ids=${ids} />`;
}

/** @param {{ids: string[]}} props */
function Listed({ ids }) {
  const { page } = usePage(BUSINESS_SERVICES, { id: ids.slice(0, MAX_SHOWN).join("\t") }, REFRESH_MS);
  if (!page?.total) return "";
  const row = (/** @type {Record<string, any>} */ { id, name, health }) =>
    html`<li><${HealthState} health=${health} short=${true} />
      <a href=${link({ screen: "business-services", item: id })} onClick=${follow}>${name || id}</a> <${HealthMarks} health=${health} /></li>`;
  return html`<section class="affected" aria-label=${t("Business services")}><h3>${t("Business services")}</h3>
    <ul>${page.data.map(row)}</ul>${ids.length > MAX_SHOWN && html`<small>${t("{count} more", { count: ids.length - MAX_SHOWN })}</small>`}</section>`;
}
