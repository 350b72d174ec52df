/** Keyboard shortcuts of the alarm list. */
import { change, route } from "../base/route.js";
import { t } from "../base/text.js";
import { choose } from "../forms/ask.js";
import { complain } from "../ui/toast.js";
import { act, actions } from "./actions.js";
import { causeOf } from "./causes/folding.js";

/** @param {import("./model/selection.js").Selection} selection */
export const selectAll = (selection) => selection.selectAll() || complain(new Error(t("Alarms are still loading: try again in a moment.")));

/**
 * @param {import("./actions.js").Action} action
 * @param {import("./model/alarm_list.js").AlarmList} list
 * @param {import("./model/selection.js").Selection} selection
 */
function actOnTargets(action, list, selection) {
  if (!selection.isAmbiguous) return act(action, selection.targets, { listed: list.alarms.current });
  return choose(action.label, t("The alarm in the details is not among the selected ones. Which do you mean?"), [
    { label: t("The alarm in the details"), run: () => act(action, selection.currentAlarms) },
    { label: t("{count} selected", { count: selection.value.size }), run: () => act(action, selection.selectedAlarms, { listed: list.alarms.current }) },
  ]);
}

/**
 * @param {import("./model/alarm_list.js").AlarmList} list
 * @param {import("./model/selection.js").Selection} selection
 * @returns {import("../ui/keys.js").Shortcut[]}
 */
export function shortcuts(list, selection) {
  const step = (/** @type {number} */ by) => {
    // What was pressed before, a menu or a button, would take Enter for itself.
    /** @type {HTMLElement | null} */ (document.querySelector(".rows"))?.focus({ preventScroll: true });
    selection.moveCursor(selection.idNearCursor(by));
    if (route.value.item) change({ item: selection.cursor }, { replace: true });
  };
  const reach = (/** @type {number} */ by) => {
    const next = selection.idNearCursor(by);
    if (next) selection.extendTo(next);
  };
  const open = () => {
    const row = list.alarms.byId.get(selection.cursor);
    const id = (row && causeOf(row)) || selection.cursor;
    if (!list.problems.followers.has(id)) return;
    list.toggleFollowers(id);
    selection.moveCursor(id);
  };
  return [
    { key: "j", label: t("Next alarm"), act: () => step(1) },
    { key: "k", label: t("Previous alarm"), act: () => step(-1) },
    { key: "J", label: t("Extend the selection down"), act: () => reach(1) },
    { key: "K", label: t("Extend the selection up"), act: () => reach(-1) },
    { key: "x", label: t("Select or unselect"), act: () => selection.cursor && selection.toggle(selection.cursor) },
    { key: "*", label: t("Select all that match"), act: () => selectAll(selection) },
    ...actions().filter((each) => each.key).map((each) => ({ key: each.key, label: each.label, act: () => actOnTargets(each, list, selection) })),
    { key: "Enter", label: t("Details"), act: () => selection.cursor && change({ item: selection.cursor }) },
    { key: "Escape", label: t("Close, or clear the selection"), act: () => (route.value.item ? change({ item: "" }) : selection.clear()) },
    { key: "o", label: t("Open or close the line of a problem"), act: open },
    { key: "g", label: t("Close or open all groups"), act: () => list.toggleGroups() },
    { key: "n", label: t("Show new alarms"), act: () => list.settle() },
  ];
}
