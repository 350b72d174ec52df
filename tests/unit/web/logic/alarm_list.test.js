import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";

import { AlarmList } from "../../../../canopsis/web/alarms/list.js";
import { findReplacedSnoozes, isApplicable } from "../../../../canopsis/web/alarms/model/applicability.js";
import { Selection } from "../../../../canopsis/web/alarms/model/selection.js";

const FRAME_MS = 16;

let list;
let selection;

const alarm = (id, fields = {}) => ({ _id: id, rev: 1, component: id, state: 2, open: true, created: 0, ...fields });
const ids = (alarms) => alarms.map(({ _id }) => _id).join(" ");

function receive(changed, gone = []) {
  list.take(changed, gone);
  mock.timers.tick(FRAME_MS);
}

beforeEach(() => {
  mock.timers.enable({ apis: ["setTimeout", "Date"] });
  globalThis.requestAnimationFrame = (draw) => setTimeout(draw, FRAME_MS);
  list = new AlarmList();
  selection = new Selection(list);
  list.begin("component");
  list.whole = true;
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
  assert.deepEqual([selection.value.size, ids(list.visible)], [0, "a b c"]);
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
  list.by = "component";
  list.settle();
  selection.moveCursor("b");
  list.fold(["b"]);
  assert.equal(ids(selection.targets), "");
});

test("the line of a cause that is not listed stands for its followers", () => {
  const cause = { alarm_id: "switch", name: "switch", by: "parent" };
  Object.assign(list, { folds: true, standsIn: true });
  receive([alarm("d", { cause }), alarm("e", { cause })]);
  selection.toggle("switch");
  assert.equal(ids(selection.targets), "d e");
});

test("select all takes the alarms that wait for a row, and nothing while the list is loading", () => {
  list.hold("pointer");
  receive([alarm("d")]);
  list.whole = false;
  assert.deepEqual([selection.selectAll(), selection.value.size], [false, 0]);
  list.whole = true;
  assert.deepEqual([selection.selectAll(), ids(selection.targets)], [true, "a b c d"]);
});

test("rows stay still while the user works, and catch up a minute later", () => {
  selection.moveCursor("b");
  receive([alarm("0")], ["c"]);
  assert.deepEqual([ids(list.visible), list.news], ["a b c", { fresh: 1, gone: 1 }]);
  mock.timers.tick(60_000);
  mock.timers.tick(FRAME_MS);
  assert.equal(ids(list.visible), "0 a b");
});

test("a late update does not replace a newer one", () => {
  receive([alarm("a", { rev: 3, state: 1 }), alarm("a", { rev: 2, state: 3 })]);
  assert.equal(list.visible[0].state, 1);
});

test("critical sorts as worse than unknown", () => {
  list.sort = "-state";
  receive([alarm("a", { state: 1 }), alarm("b", { state: 3 })]);
  list.settle();
  assert.equal(ids(list.visible), "c b a");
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
