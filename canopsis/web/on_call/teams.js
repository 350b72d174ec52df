/** The list of teams. */
import { contactName, loadDirectory, useDirectory } from "../base/directory.js";
import { html } from "../base/html.js";
import { List } from "../lists/list.js";

/** @typedef {{screen: import("../base/route.js").Screen}} Props */

/** @type {import("../lists/table.js").Cells} */
const CELLS = {
  name: ({ id, name }) => name || id,
  members: ({ members = [] }) => members.map(contactName).join(", "),
  manager: ({ manager }) => manager && contactName(manager),
};

/** @param {Props} props */
export function Teams({ screen }) {
  useDirectory();
  return html`<${List} screen=${screen} cells=${CELLS} changed=${loadDirectory} />`;
}
