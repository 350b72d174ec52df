/** Keyboard shortcuts of the alarm list. */
import { change, route } from "../base/route.js";
import { t } from "../base/text.js";
import { undo } from "../ui/toast.js";
import { act, actions } from "./actions.js";
import { causeOf } from "./causes/folding.js";

/**
 * @param {import("./list.js").AlarmList} list
 * @param {import("./selection.js").Selection} selection
 * @returns {import("../ui/keys.js").Shortcut[]}
 */
export function shortcuts(list, selection) {
  const step = (/** @type {number} */ by) => {
    // What was pressed before, a menu or a button, would take Enter for itself.
    /** @type {HTMLElement | null} */ (document.querySelector(".rows"))?.focus({ preventScroll: true });
    selection.go(selection.beside(by));
    if (route.value.item) change({ item: selection.at }, { replace: true });
  };
  const reach = (/** @type {number} */ by) => {
    const next = selection.beside(by);
    if (next) selection.reach(next);
  };
  const open = () => {
    const row = list.known.get(selection.at);
    const id = (row && causeOf(row)) || selection.at;
    if (!list.behind.has(id)) return;
    list.toggle(id);
    selection.go(id);
  };
  return [
    { key: "j", label: t("Next alarm"), act: () => step(1) },
    { key: "k", label: t("Previous alarm"), act: () => step(-1) },
    { key: "J", label: t("Extend the selection down"), act: () => reach(1) },
    { key: "K", label: t("Extend the selection up"), act: () => reach(-1) },
    { key: "x", label: t("Select or unselect"), act: () => selection.at && selection.toggle(selection.at) },
    { key: "*", label: t("Select all that match"), act: () => selection.all() },
    ...actions().filter((each) => each.key).map((each) => ({ key: each.key, label: each.label, act: () => act(each, selection.rows) })),
    { key: "u", label: t("Undo"), act: undo },
    { key: "Enter", label: t("Details"), act: () => selection.at && change({ item: selection.at }) },
    { key: "Escape", label: t("Close, or clear the selection"), act: () => (route.value.item ? change({ item: "" }) : selection.none()) },
    { key: "o", label: t("Open or close the line of a problem"), act: open },
    { key: "g", label: t("Close or open all groups"), act: () => list.fold([...new Set(list.places.values())]) },
    { key: "n", label: t("Show new alarms"), act: () => list.settle() },
  ];
}
