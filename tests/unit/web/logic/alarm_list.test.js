import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";

import { AlarmList } from "../../../../canopsis/web/alarms/model/alarm_list.js";
import { findReplacedSnoozes, isApplicable } from "../../../../canopsis/web/alarms/model/applicability.js";
import { optionsOf } from "../../../../canopsis/web/alarms/model/list_options.js";
import { Selection } from "../../../../canopsis/web/alarms/model/selection.js";

const FRAME_MS = 16;

let list;
let selection;

const alarm = (id, fields = {}) => ({ _id: id, rev: 1, component: id, state: 2, open: true, created: 0, ...fields });
const ids = (alarms) => alarms.map(({ _id }) => _id).join(" ");
const follower = (id, causeId, fields = {}) => alarm(id, { cause: { alarm_id: causeId, name: causeId, by: "parent" }, ...fields });
const cause = (id, count, fields = {}) => alarm(id, { followers: { alarms: count, state: 2 }, ...fields });
/** Returns the visible lines, with each heading in brackets. */
const lines = () => list.lines.map((line) => line._id ?? `[${line.value}]`).join(" ");

/** Shows the list as an address asks. */
const show = (address, user) => list.configure(optionsOf({ sort: "component", ...address }, user));

function receive(changed, gone = []) {
  list.update(changed, gone);
  mock.timers.tick(FRAME_MS);
}

beforeEach(() => {
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  globalThis.requestAnimationFrame = (draw) => setTimeout(draw, FRAME_MS);
  list = new AlarmList();
  selection = new Selection(list);
  show({});
  list.setLoading({ isComplete: true });
  receive([alarm("a"), alarm("b"), alarm("c")]);
});

afterEach(() => mock.timers.reset());

test("a shortcut has no target until the user points at an alarm", () => {
  assert.equal(ids(selection.targets), "");
  selection.moveCursor(selection.idNearCursor(1));
  assert.equal(ids(selection.targets), "a");
});

test("a shortcut applies to the open details, not to the row that was clicked before", () => {
  selection.moveCursor("a");
  selection.setOpened("c");
  assert.equal(ids(selection.targets), "c");
  assert.equal(selection.cursor, "c");
});

test("details of an unlisted alarm are a target only once they are loaded", () => {
  selection.moveCursor("a");
  selection.setLoadedAlarm(alarm("a"));
  selection.setOpened("elsewhere");
  assert.equal(ids(selection.targets), "");
  selection.setLoadedAlarm(alarm("elsewhere"));
  assert.equal(ids(selection.targets), "elsewhere");
  selection.setOpened("");
  assert.equal(ids(selection.targets), "");
});

test("a selection beside the details of another alarm is ambiguous", () => {
  selection.toggle("a");
  selection.setOpened("a");
  assert.equal(selection.isAmbiguous, false);
  selection.setOpened("b");
  assert.deepEqual([selection.isAmbiguous, ids(selection.selectedAlarms), ids(selection.currentAlarms)], [true, "a", "b"]);
});

test("the cursor returns to the open details when the last row is unselected", () => {
  selection.setOpened("a");
  selection.toggle("b");
  selection.toggle("b");
  assert.deepEqual([selection.cursor, ids(selection.targets)], ["a", "a"]);
});

test("a row that leaves the search is unselected, and stays where it is", () => {
  selection.add(["a", "b"]);
  receive([], ["a"]);
  assert.equal(ids(selection.targets), "b");
  receive([], ["b"]);
  receive([]);
  assert.deepEqual([selection.value.size, ids(list.visibleRows)], [0, "a b c"]);
});

test("a row that is resolved is unselected, also in a list of all alarms", () => {
  selection.add(["a", "b"]);
  receive([alarm("a", { rev: 2, open: false })]);
  assert.equal(ids(selection.targets), "b");
});

test("a resolved alarm can be selected on purpose, to plan maintenance for its host", () => {
  receive([alarm("a", { rev: 2, open: false })]);
  selection.toggle("a");
  receive([alarm("b", { rev: 2 })]);
  assert.equal(ids(selection.targets), "a");
});

test("a range never begins at a row that has left the list", () => {
  selection.toggle("a");
  receive([], ["a"]);
  list.settle();
  selection.extendTo("c");
  assert.equal(ids(selection.targets), "c");
});

test("a row in a closed group is no target", () => {
  show({ by: "component" });
  selection.moveCursor("b");
  list.toggleGroups(["b"]);
  assert.equal(ids(selection.targets), "");
});

test("the line of a cause that is not listed stands for its followers", () => {
  show({ unhandled: "true" });
  receive([follower("d", "switch"), follower("e", "switch")]);
  selection.toggle("switch");
  assert.equal(ids(selection.targets), "d e");
});

test("select all takes the alarms that wait for a row, and nothing while the list is loading", () => {
  list.holds.add("pointer");
  receive([alarm("d")]);
  list.setLoading({ isComplete: false });
  assert.deepEqual([selection.selectAll(), selection.value.size], [false, 0]);
  list.setLoading({ isComplete: true });
  assert.deepEqual([selection.selectAll(), ids(selection.targets)], [true, "a b c d"]);
});

test("rows stay still while the user works, and catch up a minute later", () => {
  selection.moveCursor("b");
  receive([alarm("0")], ["c"]);
  assert.deepEqual([ids(list.visibleRows), list.pendingLines], ["a b c", { added: 1, removed: 1 }]);
  mock.timers.tick(60_000);
  mock.timers.tick(FRAME_MS);
  assert.equal(ids(list.visibleRows), "0 a b");
});

test("a late update does not replace a newer one", () => {
  receive([alarm("a", { rev: 3, state: 1 }), alarm("a", { rev: 2, state: 3 })]);
  assert.equal(list.visibleRows[0].state, 1);
});

test("critical sorts as worse than unknown", () => {
  show({ sort: "-state" });
  receive([alarm("a", { state: 1 }), alarm("b", { state: 3 })]);
  list.settle();
  assert.equal(ids(list.visibleRows), "c b a");
});

test("an info sorts numbers by their value, and equal alarms newest first", () => {
  const inRack = (id, rack, created) => alarm(id, { infos: { rack }, created });
  receive([inRack("a", 10, 1), inRack("b", "9", 2), inRack("c", 9, 3)]);
  show({ sort: "infos.rack" });
  assert.equal(lines(), "c b a");
});

test("by default an unhandled storm comes first, then a handled one, then the newest alarm", () => {
  const ack = { author: "ann", message: "", t: 1 };
  receive([alarm("c", { created: 9 }), cause("handled", 50, { ack }), cause("storm", 10), cause("small", 9, { created: 5 })]);
  show({ sort: "-created" });
  assert.equal(lines(), "storm handled c small b a");
});

test("a changed alarm is updated in its row, and moves only when the list settles", () => {
  show({ sort: "-state" });
  list.holds.add("pointer");
  receive([alarm("c", { rev: 2, state: 1 })]);
  assert.deepEqual([lines(), list.visibleRows[0].state], ["c b a", 1]);
  list.settle();
  assert.equal(lines(), "b a c");
});

test("rows catch up when the pointer leaves, but never while some are selected", () => {
  list.holds.add("pointer");
  selection.toggle("a");
  receive([alarm("d")]);
  mock.timers.tick(3_600_000);
  receive([]);
  assert.equal(lines(), "a b c");
  list.holds.add("pointer");
  selection.clear();
  receive([]);
  assert.equal(lines(), "a b c");
  list.holds.release("pointer");
  mock.timers.tick(FRAME_MS);
  assert.equal(lines(), "a b c d");
});

test("an alarm that comes and goes while the rows stay still is not announced, nor one that goes and returns", () => {
  list.holds.add("pointer");
  receive([alarm("d")], ["a"]);
  receive([alarm("a", { rev: 2 })], ["d"]);
  assert.deepEqual([list.pendingLines, ids(list.alarms.current)], [{ added: 0, removed: 0 }, "a b c"]);
});

test("a new storm does not wait for the user", () => {
  list.holds.add("pointer");
  receive([cause("switch", 9)]);
  assert.equal(lines(), "a b c");
  receive([cause("switch", 10, { rev: 2 })]);
  assert.equal(lines(), "a b c switch");
});

test("a new follower joins the line of its cause while the rows stay still", () => {
  receive([cause("a", 1), follower("d", "a")]);
  list.holds.add("pointer");
  receive([follower("e", "a"), cause("f", 1), follower("g", "f")]);
  assert.deepEqual([lines(), list.pendingLines], ["a b c", { added: 1, removed: 0 }]);
  list.toggleFollowers("a");
  assert.equal(lines(), "a e d b c");
});

test("a follower gets its own line when its cause leaves, unless it has recovered too", () => {
  receive([cause("a", 2), follower("d", "a"), follower("e", "a", { state: 0 })]);
  list.holds.add("pointer");
  receive([], ["a"]);
  assert.equal(lines(), "a b c d");
});

test("an expanded group of similar alerts stays expanded under its new head", () => {
  const followers = { alarms: 2, state: 2, similar: "pods" };
  receive([alarm("a", { followers }), follower("b", "a"), follower("c", "a")]);
  list.toggleFollowers("a");
  receive([alarm("b", { rev: 2, followers }), follower("c", "b", { rev: 2 })], ["a"]);
  assert.equal(lines(), "b c");
});

test("a stand-in shows the worst state of its alarms, and only the marks that all of them have", () => {
  const mark = { author: "ann", message: "", t: 1 };
  show({}, { hasScope: true });
  receive([follower("d", "switch", { state: 3, ack: mark, snooze: mark }), follower("e", "switch", { snooze: mark }), follower("f", "ups")]);
  const { component, state, ack, snooze } = list.visibleRows[3];
  assert.deepEqual([lines(), component, state, ack, snooze], ["a b c switch f", "switch", 2, null, mark]);
});

test("groups are in natural order, with the alarms that have no value last", () => {
  receive([alarm("b", { team: "rack10" }), alarm("c", { team: "rack9" })]);
  show({ by: "team" });
  assert.equal(lines(), "[rack9] c [rack10] b [] a");
  list.toggleGroups(["rack9"]);
  list.toggleGroups();
  assert.equal(lines(), "[rack9] [rack10] []");
  list.toggleGroups();
  assert.equal(lines(), "[rack9] c [rack10] b [] a");
});

test("a heading counts no alarm that has left, and does not take its state from one in maintenance", () => {
  show({ by: "team" });
  list.holds.add("pointer");
  receive([alarm("b", { maintenance: {} }), alarm("c", { state: 1 })], ["a"]);
  assert.deepEqual(list.lines[0], { value: "", ids: ["b", "c"], state: 1, unhandled: 1 });
});

test("a row moves to its new group only once the user has left the list", () => {
  show({ by: "team" });
  list.holds.add("pointer");
  receive([alarm("c", { rev: 2, team: "db" })]);
  assert.equal(lines(), "[] a b c");
  list.holds.release("pointer");
  mock.timers.tick(FRAME_MS);
  assert.equal(lines(), "[db] c [] a b");
});

test("a wall board always moves, and hides alarms in maintenance unless it asks for them", () => {
  show({ board: "1" });
  list.holds.add("pointer");
  receive([alarm("a", { maintenance: {} }), alarm("d")]);
  assert.equal(lines(), "b c d");
  show({ board: "1", maintenance: "true" });
  assert.equal(lines(), "a b c d");
});

test("counters include the alarms that wait for a row, and have no value while another search loads", () => {
  list.holds.add("pointer");
  receive([alarm("d")], ["a"]);
  mock.timers.tick(500);
  assert.equal(ids(list.tally.value), "b c d");
  receive([alarm("e")]);
  list.reset();
  mock.timers.tick(1);
  assert.deepEqual([list.tally.value, lines()], [null, ""]);
});

test("a snoozed alarm can be snoozed again, which replaces the snooze", () => {
  const snooze = { author: "ann", message: "", t: 1, until: 2 };
  const snoozed = alarm("a", { snooze });
  assert.equal(isApplicable("snooze", snoozed), true);
  assert.deepEqual(findReplacedSnoozes("snooze", [snoozed, alarm("b")]), [snooze]);
});

test("an acknowledged alarm can be acknowledged again only after a new page", () => {
  const ack = { author: "ann", message: "", t: 10 };
  assert.equal(isApplicable("ack", alarm("a", { ack, paged_at: 5 })), false);
  assert.equal(isApplicable("ack", alarm("a", { ack, paged_at: 15 })), true);
});
