/** The form of a status page. */
import { resolved } from "../base/document.js";
import { optionalItems } from "../base/loading.js";
import { zones } from "../base/zones.js";
import { businessServiceChoice } from "../business_services/editor.js";
import { BUSINESS_SERVICES } from "../business_services/health.js";
import { withUsualFirst } from "../on_call/schemas.js";

/** @typedef {import("../base/document.js").Schema} Schema */

const ID = { label: "The last part of its address: 1 to 64 letters, digits or any of _ . -" };

/** @param {Schema} schema @returns {Promise<Schema>} */
export async function formOf(schema) {
  const item = resolved(schema.properties.services.items);
  const items = {
    ...item,
    properties: { ...item.properties, business_service: businessServiceChoice(await optionalItems(BUSINESS_SERVICES)) },
  };
  return withUsualFirst(schema, {
    id: { description: ID.label },
    title: {},
    services: { items, "x-item": { title: "Service {number}", label: "Add a business service" } },
    access: { enum: ["off", "private", "link", "public"] },
    timezone: { enum: zones(), format: "x-zone" },
  });
}
