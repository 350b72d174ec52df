/** The form of a rota. It shows the rota's own members as its first layer. */
import { Problem } from "../base/api.js";
import { resolved } from "../base/document.js";
import { lastHandover } from "../base/handover.js";
import { t } from "../base/text.js";
import { siteZone, zones } from "../base/zones.js";
import { HolidaysInput } from "../forms/holidays.js";
import { HoursInput } from "../forms/hours.js";

/** @typedef {import("../base/document.js").Schema} Schema */
/** @typedef {Record<string, any>} Item */

/** The fields of a layer that a rota can also have itself. */
const OWN_FIELDS = ["members", "start", "every", "hours", "turns"];
const RARE_FIELDS = { title: "More options", shownWith: ["stop"] };

/**
 * Returns the fields of the form. Overrides are not among them, so saving keeps them all.
 * @param {Record<string, Schema>} properties those of the API's rota @param {string} zone that of a new layer
 */
export function rotaFields({ id, name, description, layers, holidays, announce }, zone) {
  const layer = resolved(layers.items).properties;
  const turnLabels = new Map([
    ["covered", t("Only turns within the hours")],
    ["all", t("All turns")],
  ]);
  const properties = {
    name: { ...layer.name, title: "Name of the layer" },
    members: {
      ...layer.members,
      description: t("In the order of their turns. A change does not interrupt the running turn."),
      "x-addresses": "turns",
    },
    start: { ...layer.start, default: lastHandover(zone), "x-zoned": true },
    timezone: { ...layer.timezone, description: "", enum: zones(), format: "x-zone", "x-proposed": zone },
    every: layer.every,
    hours: { ...layer.hours, "x-control": HoursInput },
    turns: { ...layer.turns, "x-labels": turnLabels },
    shadow: layer.shadow,
    stop: { ...layer.stop, "x-zoned": true, "x-folded": RARE_FIELDS },
  };
  return {
    id,
    name,
    description,
    layers: {
      ...layers,
      description: t("A later layer wins while it has somebody."),
      items: { type: "object", properties },
      "x-item": { title: "Layer {number}", label: "Add a layer", isOrdered: true },
    },
    holidays: { ...holidays, "x-control": HolidaysInput },
    announce: { ...announce, "x-addresses": "fixed" },
  };
}

/** @param {Item} item @returns {Item} */
const pickOwnFields = (item) => Object.fromEntries(Object.entries(item).filter(([name]) => OWN_FIELDS.includes(name)));

/**
 * Returns what the form begins with. The server keeps the offsets.
 * @param {Item} rota
 */
export function toForm(rota) {
  const own = rota.members?.length || !rota.layers?.length ? [pickOwnFields(rota)] : [];
  const layers = [...own, ...(rota.layers ?? [])];
  return { ...rota, layers: layers.map(({ offset: _, ...layer }) => ({ ...layer, timezone: layer.timezone || rota.timezone || "UTC" })) };
}

/**
 * Saves what the form has. One plain layer is written as the rota's own members, as in a file.
 * @param {Item} given @param {string | undefined} storedZone @param {(rota: Item) => Promise<any>} send
 */
export async function saveRota({ layers = [], ...rota }, storedZone, send) {
  const [first = { timezone: storedZone ?? siteZone() }] = layers;
  if (layers.length > 1 || first.name || first.stop || first.shadow)
    return send({ ...rota, timezone: storedZone ?? first.timezone, layers });
  try {
    return await send({ ...rota, ...pickOwnFields(first), timezone: first.timezone });
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    const { status, facts, field } = error;
    throw OWN_FIELDS.some((name) => field.startsWith(name)) ? new Problem(status, { ...facts, field: `layers[0].${field}` }) : error;
  }
}
