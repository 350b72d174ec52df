import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";

import { findCoveredTeams } from "../../../../canopsis/web/alarms/covered_teams.js";

const MANY = 50;

/** The ids of the causes whose followers were requested. */
let requested;

const alarm = (id, fields) => ({ _id: id, state: 2, open: true, team: "dba", ...fields });
const makeCauses = (count) => Array.from({ length: count }, (_, index) => alarm(`c${index}`, { followers: { alarms: 1 } }));
const followerOf = ({ _id }) => alarm(`${_id}-follower`, { cause: { alarm_id: _id } });

beforeEach(() => {
  requested = [];
  mock.method(globalThis, "fetch", async (url) => {
    requested.push(...new URLSearchParams(url.split("?")[1]).getAll("cause"));
    return Response.json({ data: [], total: 0 });
  });
});

afterEach(() => mock.restoreAll());

test("an action on many causes requests only the followers that the list lacks", async () => {
  const causes = makeCauses(MANY);
  const listed = causes.slice(1).map(followerOf);
  assert.equal(await findCoveredTeams("ack", causes, { withFollowers: true, listed }), null);
  assert.deepEqual(requested, ["c0"]);
});

test("an action on one cause reads its followers again", async () => {
  const causes = makeCauses(1);
  await findCoveredTeams("ack", causes, { withFollowers: true, listed: causes.map(followerOf) });
  assert.deepEqual(requested, ["c0"]);
});

test("a listed follower of another team is reported", async () => {
  const causes = makeCauses(MANY);
  const listed = causes.map(followerOf);
  listed[0].alerts = [{ team: "shop" }];
  const { summary } = await findCoveredTeams("ack", causes, { withFollowers: true, listed });
  assert.match(summary, /dba \(99\), shop \(1\)/);
});
