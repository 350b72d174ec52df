/** Calls of the API. The session is a cookie. */
import { writeOnce } from "./writes.js";

/** What went wrong with a call, as the API tells it (RFC 9457). `status` is 0 where nobody answered. */
export class Problem extends Error {
  /** @param {number} status @param {Record<string, any>} facts */
  constructor(status, facts) {
    super(facts.detail ?? `${status}`);
    this.status = status;
    this.field = String(facts.field ?? "");
    this.facts = facts;
  }
}

/** Milliseconds after which nobody waits for an answer any more. */
const LONGEST = 60_000;

/** @typedef {Record<string, unknown>} Query */

/** Told when the session is over. */
export const session = { lost: () => {} };

/** Words a failed call for the reader. The page replaces it: a shared worker has no translations. */
export const errors = { explain: (/** @type {number} */ _status, /** @type {string} */ detail) => detail };

/** A hook that runs before each write and can cancel it. `app.js` sets it to confirm changes that leave nobody to page. */
export const writes = { review: async (/** @type {{method: string, path: string, body?: unknown}} */ _request) => {} };

/** @param {number} status @param {Record<string, any>} facts */
const failed = (status, facts) => new Problem(status, { ...facts, detail: errors.explain(status, facts.detail ?? `${status}`) });

/** Where this site begins: a proxy may serve it below a path. */
const BASE = /^(.*)\/console\/[^/]+\/base\/api\.js$/.exec(new URL(import.meta.url).pathname)?.[1] ?? "";

/**
 * Returns a query as text; what is empty is left out. Several values are joined by commas where any of them will do,
 * and by tabs where the name is to stand there for each.
 * @param {Query} query
 */
export function encoded(query) {
  const given = Object.entries(query).filter(([, value]) => value !== "" && value !== null && value !== undefined);
  return new URLSearchParams(given.flatMap(([name, value]) => String(value).split("\t").map((each) => [name, each]))).toString();
}

/** @param {string} path @param {Query} query */
export function address(path, query = {}) {
  const text = encoded(query);
  return `${BASE}${path}${text && "?"}${text}`;
}

/**
 * Returns a full URL for another program. It prefers the site's name to that of the host which served this page.
 * @param {string} path @param {Query} query
 */
export function publicAddress(path, query = {}) {
  return new URL(document.documentElement.dataset.siteUrl || location.href).origin + address(path, query);
}

/**
 * Returns an answer and its whole text. Throws Problem when they do not come in time.
 * @param {string} url @param {RequestInit} options
 */
export async function fetched(url, { signal, ...options } = {}) {
  const ending = new AbortController();
  const end = () => ending.abort();
  const late = setTimeout(end, LONGEST);
  signal?.addEventListener("abort", end);
  try {
    const response = await fetch(url, { ...options, signal: ending.signal });
    return { response, text: await response.text() };
  } catch (error) {
    if (signal?.aborted) throw error;
    throw failed(0, { detail: "the web server does not answer" });
  } finally {
    clearTimeout(late);
    signal?.removeEventListener("abort", end);
  }
}

/** @param {string} text of an answer; that of a proxy is no JSON */
function parsed(text) {
  try {
    return JSON.parse(text);
  } catch {
    return {};
  }
}

/**
 * Sends a call and returns its answer; a body that is no file goes as JSON. Throws Problem.
 * @param {string} method @param {string} path @param {CallOptions & {keyField?: string}} options
 *   `keyField` names a field of the body that also gets the `Idempotency-Key`
 * @returns {Promise<Answer>}
 */
export async function call(method, path, { keyField, ...options } = {}) {
  const { query, body, headers, signal } = options;
  if (method !== "GET") await writes.review({ method, path, body });
  // A preview on the path of a write must not make the console forget that write's key.
  const isPreview = Boolean(query?.dry_run || /** @type {any} */ (body)?.dry_run);
  const isGuarded = method !== "GET" && !isPreview && !signal && !(body instanceof Blob) && !path.endsWith("/login");
  if (!isGuarded) return request(method, path, options);
  return writeOnce(path, JSON.stringify([method, query, body, headers]), async ({ key, isRetry }) => {
    const keyed = { query, body: keyField ? Object.assign({ [keyField]: key }, body) : body, headers: { ...headers, "Idempotency-Key": key } };
    try {
      return await request(method, path, keyed);
    } catch (error) {
      const isDeletedAlready = method === "DELETE" && isRetry && error instanceof Problem && error.status === 404;
      if (isDeletedAlready) return { data: [], total: 0, etag: "" };
      throw error;
    }
  });
}

/** @typedef {{query?: Query, body?: unknown, headers?: Record<string, string>, signal?: AbortSignal}} CallOptions */

/** @param {string} method @param {string} path @param {CallOptions} options @returns {Promise<Answer>} */
async function request(method, path, { query, body, headers = {}, signal }) {
  /** @type {Record<string, string>} */
  const sent = { Accept: "application/json", "X-Requested-With": "console", ...headers };
  if (body !== undefined) sent["Content-Type"] ??= "application/json";
  const content = body === undefined || body instanceof Blob ? body : JSON.stringify(body);
  const { response, text } = await fetched(address(path, query), { method, headers: sent, body: content, signal });
  const found = parsed(text);
  if (response.ok) return { ...found, data: found.data ?? found, etag: response.headers.get("ETag") ?? "" };
  if (response.status === 401 && !path.endsWith("/login")) session.lost();
  throw failed(response.status, found);
}

/**
 * @typedef {object} Answer
 * @property {any} data
 * @property {number} total
 * @property {boolean} [exact] false where there may be more than `total`
 * @property {string | number} [next] where the list goes on
 * @property {string | null} [older] where the steps of an alarm go on
 * @property {string} etag
 */

/** @param {string} path @param {Query} [query] @param {AbortSignal} [signal] */
export const get = (path, query, signal) => call("GET", path, { query, signal });

/**
 * Returns the one thing that a call answers with.
 * @param {string} path @param {AbortSignal} [signal]
 */
export const getOne = async (path, signal) => (await get(path, {}, signal)).data[0];

/** @param {string} path @param {unknown} [body] */
export const post = (path, body) => call("POST", path, { body });
