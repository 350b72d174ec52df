import assert from "node:assert/strict";
import { test } from "node:test";

import { me } from "../../../../canopsis/web/base/me.js";
import { draftsOf, valuesOf } from "../../../../canopsis/web/forms/draft.js";
import { mergeDrafts, withDraft } from "../../../../canopsis/web/forms/merge.js";
import { omitAddedDefaults, restoreDigits } from "../../../../canopsis/web/forms/stored_values.js";
import { keepEdits, readEdits } from "../../../../canopsis/web/forms/unsaved.js";

const TEXT = { type: "string", default: "" };
const SCHEMA = {
  required: ["name"],
  properties: {
    name: TEXT,
    note: TEXT,
    password: { ...TEXT, writeOnly: true },
    settings: { properties: { room: TEXT, sender: TEXT, url: TEXT, token: { ...TEXT, writeOnly: true } } },
  },
};
const STORED = { name: "chat", note: "old", settings: { room: "ops" } };

const draftsWith = (changes = {}) => draftsOf(SCHEMA, { ...STORED, ...changes });
const merge = (mine, theirs) => mergeDrafts({ base: draftsWith(), mine: draftsWith(mine), theirs: draftsWith(theirs) });

test("edits of different fields are both kept, also inside a part", () => {
  const merged = merge({ note: "mine", settings: { room: "db" } }, { name: "theirs", settings: { room: "ops", sender: "bot" } });
  assert.deepEqual(valuesOf(SCHEMA, merged.drafts), { name: "theirs", note: "mine", settings: { room: "db", sender: "bot" } });
  assert.deepEqual([merged.taken, merged.conflicts], [[["name"], ["settings", "sender"]], []]);
});

test("a field that both have changed keeps the user's value, and offers the other", () => {
  const { drafts, conflicts } = merge({ settings: { room: "mine" } }, { settings: { room: "theirs" } });
  assert.equal(valuesOf(SCHEMA, drafts).settings.room, "mine");
  assert.equal(valuesOf(SCHEMA, withDraft(drafts, conflicts[0].path, conflicts[0].theirs)).settings.room, "theirs");
});

test("the same change by both is no conflict", () => {
  const { taken, conflicts } = merge({ note: "new" }, { note: "new" });
  assert.deepEqual([taken, conflicts], [[], []]);
});

test("restored edits leave the other fields as they are stored by then", () => {
  keepEdits("form", SCHEMA, { base: draftsWith(), mine: draftsWith({ note: "", settings: { room: "db" } }) });
  const { drafts } = mergeDrafts({ ...readEdits("form"), theirs: draftsWith({ name: "renamed" }) });
  assert.deepEqual(valuesOf(SCHEMA, drafts), { name: "renamed", settings: { room: "db" } });
});

test("secrets are never kept", () => {
  const settings = { room: "db", url: "https://chat.example/s3cret", token: "s3cret" };
  keepEdits("form", SCHEMA, { base: draftsWith(), mine: draftsWith({ password: "s3cret", settings }) });
  assert.match(JSON.stringify(readEdits("form")), /"db"/);
  assert.doesNotMatch(JSON.stringify(readEdits("form")), /s3cret/);
});

test("one user does not get the edits of another", () => {
  me.set({ name: "ann" });
  keepEdits("form", SCHEMA, { base: draftsWith(), mine: draftsWith({ note: "private" }) });
  me.set({ name: "bob" });
  assert.equal(readEdits("form"), null);
});

test("blanks do not fill a required field", () => {
  assert.throws(() => valuesOf(SCHEMA, draftsWith({ name: "  " })), { field: "name" });
});

test("an edit adds no default that the item did not have, also in its parts and lists", () => {
  const part = { properties: { timeout: { default: 10 }, verify: { default: true } } };
  const schema = { required: ["name"], properties: { name: { default: "a" }, grace: { default: "5m" }, part, steps: { items: part } } };
  const body = { name: "a", grace: "5m", part: { timeout: 10, verify: false }, steps: [{ timeout: 10, verify: true }] };
  assert.deepEqual(omitAddedDefaults(schema, body, { steps: [{ timeout: 30 }] }), {
    name: "a",
    part: { verify: false },
    steps: [{ timeout: 10 }],
  });
});

test("an edit keeps all digits of a large integer that it has not changed", () => {
  const response = '{"data": [{"rows": {"a": 1750000000000000001, "b": 1750000000000000002}}]}';
  const { rows } = JSON.parse(response).data[0];
  assert.equal(JSON.stringify(restoreDigits({ rows: { ...rows, b: 5 } }, response)), '{"rows":{"a":1750000000000000001,"b":5}}');
});

test("a stored item without a time zone is shown in UTC, not in the browser's zone", () => {
  const schema = { properties: { timezone: { type: "string", format: "x-zone" } } };
  process.env.TZ = "Asia/Tokyo";
  assert.deepEqual([draftsOf(schema, { rev: 1 }).timezone.given, draftsOf(schema).timezone.given], ["UTC", "Asia/Tokyo"]);
});
