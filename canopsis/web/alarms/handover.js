/** The handover report for the next shift. */
import { html } from "../base/html.js";
import { useStore } from "../base/store.js";
import { brief, number, relative, t } from "../base/text.js";
import { STATES, RANK } from "../ui/format.js";
import { Copied } from "../ui/copy.js";
import { open } from "../ui/dialog.js";
import { gathered } from "./causes/folding.js";
import { isHeld } from "./fields.js";

/** @typedef {import("./list.js").Row} Row */

const SOON = 8 * 3600;
const MOST = 50;

/** @type {{title: string, takes: (row: Row, now: number) => unknown, note: (row: Row) => string}[]} each alarm stands in the first that takes it */
const PARTS = [
  { title: "Snoozes that end within 8 hours", takes: ({ snooze }, now) => snooze?.until && snooze.until < now + SOON, note: ({ snooze }) => relative(snooze?.until ?? 0) },
  { title: "Unhandled", takes: (row) => !row.ack && !row.snooze && !row.cancel, note: (row) => relative(row.created) },
  { title: "Acknowledged", takes: ({ ack }) => ack, note: ({ ack }) => `${ack?.author} ${relative(ack?.t ?? 0)}` },
];

/** @param {Row} row @param {string} note */
function lineOf(row, note) {
  const who = [row.component, row.resource].filter(Boolean).join(" ");
  const said = [row.ticket?.number && `#${row.ticket.number}`, row.last_comment?.message ?? row.ack?.message].filter(Boolean).join(" ");
  return `- ${t(STATES[row.state] ?? "")}: ${who}: ${row.output} (${note})${said ? ` ${said}` : ""}`;
}

/**
 * Returns the text.
 * @param {Row[]} rows @param {boolean} folds
 */
export function handover(rows, folds) {
  const now = Date.now() / 1000;
  let left = rows.filter((row) => !isHeld(row)).sort((one, other) => (RANK[other.state] ?? 0) - (RANK[one.state] ?? 0) || one.created - other.created);
  const lines = [`${brief(now)}: ${t("{count} open alarm|{count} open alarms", { count: left.length })}`, location.href];
  const planned = rows.filter((row) => row.maintenance).length;
  if (planned) lines.push(t("In maintenance, and not listed: {count}", { count: number(planned) }));
  for (const { title, takes, note } of PARTS) {
    const found = left.filter((row) => takes(row, now));
    if (!found.length) continue;
    left = left.filter((row) => !takes(row, now));
    const { heads, behind } = folds ? gathered(found, {}) : { heads: found, behind: new Map() };
    const size = (/** @type {Row} */ row) => behind.get(row._id)?.length ?? 0;
    const noted = (/** @type {Row} */ row) => (size(row) ? `${note(row)}, ${t("{count} behind it", { count: size(row) })}` : note(row));
    lines.push("", `${t(title)} (${number(found.length)})`, ...heads.slice(0, MOST).map((row) => lineOf(row, noted(row))));
    if (heads.length > MOST) lines.push(`- ${t("{count} more", { count: heads.length - MOST })}`);
  }
  return lines.join("\n");
}

/** @param {{list: import("./list.js").AlarmList}} props */
export const Handover = ({ list }) => {
  const isWhole = useStore(list.tally) !== null;
  const text = () => handover(list.current.filter((row) => row.open), list.folds);
  return html`<button disabled=${!isWhole} onClick=${() => open(t("Handover report"), () => html`<${Copied} text=${text()} />`)}>${t("Handover report")}</button>`;
};
