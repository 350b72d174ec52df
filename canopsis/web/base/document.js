/** The API's OpenAPI document, from which lists, forms and actions are built. */
import { call } from "./api.js";

/** @typedef {Record<string, any>} Schema */
/** @typedef {{name: string, in: string, description: string, schema: Schema}} Parameter */
/**
 * @typedef {object} Operation
 * @property {string} method
 * @property {string} path
 * @property {string} summary
 * @property {Parameter[]} parameters
 * @property {Schema | null} body of what is sent
 * @property {Schema | null} answer of what stands in `data`
 * @property {string} right that is needed, empty for none
 * @property {boolean} isBounded whether who has a perimeter may do it too
 */

/** @type {{paths: Record<string, any>, components: {schemas: Record<string, Schema>}}} */
let known = { paths: {}, components: { schemas: {} } };

export async function loadDocument() {
  known = (await call("GET", "/api/v1/openapi.json")).data;
}

/**
 * Returns a schema without reference; of what may be null, the rest.
 * @param {Schema} schema @returns {Schema}
 */
export function resolved(schema) {
  if (schema.$ref) return resolved(component(schema.$ref.split("/").pop()));
  const choices = schema.anyOf?.filter((/** @type {Schema} */ each) => each.type !== "null");
  const { anyOf: _, ...facts } = schema;
  return choices?.length === 1 ? { ...resolved(choices[0]), ...facts, nullable: true } : schema;
}

/**
 * Tells whether a thing has a field: some are only for those of a certain type.
 * @param {Schema} schema of the field @param {(name: string) => any} valueOf returns another field of the thing
 */
export const applies = (schema, valueOf) =>
  Object.entries(schema["x-when"] ?? {}).every(([name, wanted]) => wanted.includes(valueOf(name)));

/**
 * Returns a thing with what it leaves out because it is as usual.
 * @param {Schema | null | undefined} schema @param {Record<string, any>} thing
 */
export function whole(schema, thing) {
  const fields = Object.entries(schema?.properties ?? {}).filter(([name]) => !(name in thing));
  const usual = fields.filter(([, each]) => each.default !== undefined && applies(each, (name) => thing[name]));
  return { ...thing, ...Object.fromEntries(usual.map(([name, each]) => [name, each.default])) };
}

/**
 * Returns the schema of something that no call takes alone, such as an event.
 * @param {string} name @returns {Schema}
 */
export const component = (name) => known.components.schemas[name] ?? {};

/**
 * Returns a schema without what is only taken from older programs: no form asks for that.
 * @param {Schema} schema @returns {Schema}
 */
function current(schema) {
  const properties = Object.entries(schema.properties ?? {}).filter(([, each]) => !(/** @type {Schema} */ (each).deprecated));
  return schema.properties ? { ...schema, properties: Object.fromEntries(properties) } : schema;
}

/** @param {string} method @param {string} path @returns {Operation | undefined} */
export function operation(method, path) {
  const found = known.paths[path]?.[method.toLowerCase()];
  if (!found) return undefined;
  const body = /** @type {any[]} */ (Object.values(found.requestBody?.content ?? {}))[0]?.schema;
  const good = Object.entries(found.responses).find(([status]) => status.startsWith("2"))?.[1];
  const answer = good?.content?.["application/json"]?.schema.properties?.data?.items;
  return {
    method,
    path,
    summary: found.summary,
    parameters: found.parameters,
    body: body ? current(resolved(body)) : null,
    answer: answer ? resolved(answer) : null,
    right: found["x-right"] ?? "",
    isBounded: found["x-bounded"] ?? false,
  };
}

/**
 * Returns whether a request can change who is paged.
 * @param {string} method @param {string} path with ids in place of its parameters
 */
export function affectsPaging(method, path) {
  const matches = (/** @type {string} */ route) => new RegExp(`^${route.replace(/\{[^}]*\}/g, "[^/]+")}$`).test(path);
  return Object.entries(known.paths).some(([route, methods]) => methods[method.toLowerCase()]?.["x-paging-effect"] && matches(route));
}

/**
 * Returns the paths below `path` that add one segment: of `/x/{id}`, those like `/x/{id}/retry`; none where there is no path.
 * @param {string} path
 */
export const below = (path) =>
  !path ? [] : Object.keys(known.paths).filter((each) => each.startsWith(`${path}/`) && !/[/{]/.test(each.slice(path.length + 1)));

/**
 * Returns the path of one thing of a list: `/x/{id}`, or `/x/{user}/{id}`.
 * @param {string} path
 */
export const pathOfOne = (path) =>
  Object.keys(known.paths).find((each) => each.startsWith(`${path}/`) && /^(\/\{[^}]*\})+$/.test(each.slice(path.length))) ?? "";

/**
 * Returns what tells a thing from the others of its list: its id, where a path takes more, with that before it.
 * @param {Record<string, any>} thing @param {string} [one] the path of one
 * @returns {string}
 */
export function keyOf(thing, one = "") {
  const owners = [...one.matchAll(/\{(\w+?)(?:_id)?\}/g)].slice(0, -1).map((match) => thing[match[1] ?? ""]);
  return [...owners, thing._id ?? thing.id ?? thing.name ?? ""].join("/");
}

/**
 * Puts a key into the places that a path has for it.
 * @param {string} path @param {string} key
 */
export function placeOf(path, key) {
  const count = path.split("{").length - 1;
  const parts = count > 1 ? key.split("/") : [key];
  return path.replace(/\{[^}]*\}/g, () => encodeURIComponent(parts.shift() ?? ""));
}
