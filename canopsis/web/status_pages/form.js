/** The form of a status page. */
import { resolved } from "../base/document.js";
import { zones } from "../base/zones.js";
import { MORE_OPTIONS, withUsualFirst } from "../lists/schemas.js";
import { ColorInput, LogoInput } from "./appearance.js";

/** @typedef {import("../base/document.js").Schema} Schema */

const ID = { label: "The last part of its address: 1 to 64 letters, digits or any of _ . -" };
const LOGO = { label: "A PNG, JPEG, WebP or SVG image of up to 50 kB." };

/** @param {Schema} schema @returns {Promise<Schema>} */
export async function formOf(schema) {
  const item = resolved(schema.properties.services.items);
  const items = {
    ...item,
    properties: {
      ...item.properties,
      group: { ...item.properties.group, title: "Group heading" },
      description: { ...item.properties.description, "x-folded": MORE_OPTIONS },
    },
  };
  return withUsualFirst(schema, {
    id: { description: ID.label },
    title: {},
    services: { items, "x-item": { title: "Service {number}", label: "Add a business service" } },
    access: { enum: ["off", "private", "link", "public"] },
    timezone: { enum: zones(), format: "x-zone" },
    logo: { description: LOGO.label, "x-control": LogoInput },
    color: { title: "Colour", "x-control": ColorInput },
    subscriptions: {},
    public_url: { title: "Public URL" },
    subscriber_domains: { title: "Subscriber domains", "x-folded": MORE_OPTIONS },
  });
}
