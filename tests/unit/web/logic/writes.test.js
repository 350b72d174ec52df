import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";

import { call, post } from "../../../../canopsis/web/base/api.js";
import { clearTab } from "../../../../canopsis/web/base/tab_storage.js";
import { RETRY_PERIOD_MS } from "../../../../canopsis/web/base/writes.js";

const LOST = 0;

let requests;

/** Answers the next requests with these statuses. */
function respondWith(...statuses) {
  globalThis.fetch = async (_url, { headers, body }) => {
    requests.push({ key: headers["Idempotency-Key"], body });
    const status = statuses.shift();
    if (status === LOST) throw new TypeError("Failed to fetch");
    return new Response(JSON.stringify(status === 409 ? { field: "Idempotency-Key" } : {}), { status });
  };
}

const countKeys = () => new Set(requests.map(({ key }) => key)).size;
const comment = (message = "hello") => post("/comments", { message });

beforeEach(() => {
  mock.timers.enable({ apis: ["Date"] });
  requests = [];
  clearTab();
});

afterEach(() => mock.timers.reset());

test("two equal writes at once are one request", async () => {
  respondWith(201);
  await Promise.all([comment(), comment()]);
  assert.equal(requests.length, 1);
});

test("a preview between a lost write and its retry does not make the retry a new write", async () => {
  respondWith(LOST, 200, 201);
  await assert.rejects(comment());
  await post("/comments", { message: "hello", dry_run: true });
  await comment();
  assert.equal(requests[2].key, requests[0].key);
});

test("an equal write after a confirmed one is a new write", async () => {
  respondWith(201, 201);
  await comment();
  await comment();
  assert.equal(countKeys(), 2);
});

test("a write keeps its key until its outcome is known, also across an expired session", async () => {
  const failures = [LOST, 502, 409, 401];
  respondWith(...failures, 201);
  for (const status of failures) await assert.rejects(comment(), { status });
  await comment();
  assert.deepEqual([requests.length, countKeys()], [5, 1]);
});

test("a changed text gets a new key", async () => {
  respondWith(LOST, 201);
  await assert.rejects(comment("one"));
  await comment("two");
  assert.equal(countKeys(), 2);
});

test("an equal write much later is not taken for a retry", async () => {
  respondWith(LOST, 201);
  await assert.rejects(comment());
  mock.timers.tick(RETRY_PERIOD_MS);
  await comment();
  assert.equal(countKeys(), 2);
});

test("an action runs again after its opposite", async () => {
  respondWith(LOST, 202, 202);
  await assert.rejects(post("/actions", { action: "ack" }));
  await post("/actions", { action: "ackremove" });
  await post("/actions", { action: "ack" });
  assert.equal(countKeys(), 3);
});

test("a bulk action is retried as the same task", async () => {
  respondWith(503, 202);
  const send = () => call("POST", "/actions", { body: { action: "comment" }, keyField: "task_id" });
  await assert.rejects(send());
  await send();
  assert.deepEqual(
    requests.map(({ body }) => JSON.parse(body).task_id),
    [requests[0].key, requests[0].key],
  );
});

test("a missing item is an error, unless the deletion is a retry", async () => {
  respondWith(404, LOST, 404);
  await assert.rejects(call("DELETE", "/items/a"), { status: 404 });
  await assert.rejects(call("DELETE", "/items/a"), { status: LOST });
  await call("DELETE", "/items/a");
});
