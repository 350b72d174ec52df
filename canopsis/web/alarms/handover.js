/** The handover report for the next shift. */
import { personName } from "../base/directory.js";
import { html } from "../base/html.js";
import { optionalItems } from "../base/loading.js";
import { brief, number, relative, t } from "../base/text.js";
import { Copied } from "../ui/copy.js";
import { open } from "../ui/dialog.js";
import { STATES, RANK } from "../ui/format.js";
import { stateOf } from "./causes/folding.js";
import { isHeld, isUnhandled } from "./fields.js";
import { findProblems } from "./model/problems.js";
import { groupTitle, hostLabel, serviceLabel } from "./naming.js";

/** @typedef {import("./model/alarm_set.js").Row} Row */

const SOON = 8 * 3600;
const MOST = 50;

/** @type {{title: string, takes: (row: Row, now: number) => unknown, note: (row: Row) => string}[]} each alarm stands in the first that takes it */
const PARTS = [
  { title: "Snoozes that end within 8 hours", takes: ({ snooze }, now) => snooze?.until && snooze.until < now + SOON, note: ({ snooze }) => relative(snooze?.until ?? 0) },
  { title: "Unhandled", takes: isUnhandled, note: (row) => relative(row.created) },
  { title: "Acknowledged", takes: ({ ack }) => ack, note: ({ ack }) => `${personName(ack?.author)} ${relative(ack?.t ?? 0)}` },
];

/** @param {Row} row @param {string} note */
function lineOf(row, note) {
  const who = row.followers?.title ? groupTitle(row.followers.title) : [hostLabel(row), serviceLabel(row)].filter(Boolean).join(" ");
  const said = [row.ticket?.number && `#${row.ticket.number}`, row.last_comment?.message ?? row.ack?.message].filter(Boolean).join(" ");
  return `- ${t(STATES[row.state] ?? "")}: ${who}: ${row.output} (${note})${said ? ` ${said}` : ""}`;
}

/**
 * Returns the text. It counts as the list does, and a group is as bad as its worst alarm.
 * @param {Row[]} rows @param {boolean} folds @param {Record<string, any>[]} duties who is on call
 */
export function handover(rows, folds, duties) {
  const now = Date.now() / 1000;
  const shown = (/** @type {Row} */ row) => (folds ? { ...row, state: stateOf(row) } : row);
  let left = rows.filter((row) => !isHeld(row)).map(shown).sort((one, other) => (RANK[other.state] ?? 0) - (RANK[one.state] ?? 0) || one.created - other.created);
  const lines = [`${brief(now)}: ${t("{count} open alarm|{count} open alarms", { count: left.length })}`, location.href];
  for (const { rota, name, first } of duties) lines.push(`${t("On call")}, ${name || rota}: ${first?.name ?? t("Nobody")}`);
  const planned = rows.filter((row) => row.maintenance).length;
  if (planned) lines.push(t("In maintenance, and not listed: {count}", { count: number(planned) }));
  const actual = new Map(rows.map((row) => [row._id, row]));
  for (const { title, takes, note } of PARTS) {
    const found = left.filter((row) => takes(actual.get(row._id) ?? row, now));
    if (!found.length) continue;
    const taken = new Set(found);
    left = left.filter((row) => !taken.has(row));
    const { heads, followers: behind } = folds ? findProblems(found, { hasStandIns: true }) : { heads: found, followers: new Map() };
    const size = (/** @type {Row} */ row) => behind.get(row._id)?.length ?? 0;
    const noted = (/** @type {Row} */ row) => (size(row) ? `${note(row)}, ${t("{count} behind it", { count: size(row) })}` : note(row));
    const described = (/** @type {Row} */ row) => ({ ...row, output: row.output || actual.get(row._id)?.output || "" });
    const count = heads.length < found.length ? `${t("{count} problem|{count} problems", { count: heads.length })}, ${t("{count} alarm|{count} alarms", { count: found.length })}` : number(found.length);
    lines.push("", `${t(title)} (${count})`, ...heads.slice(0, MOST).map((row) => lineOf(described(row), noted(row))));
    if (heads.length > MOST) lines.push(`- ${t("{count} more", { count: heads.length - MOST })}`);
  }
  return lines.join("\n");
}

/** @param {import("./model/alarm_list.js").AlarmList} list */
export async function showHandover(list) {
  const text = handover(list.alarms.current.filter((row) => row.open), list.options.isFolded, await optionalItems("/api/v1/on-call", { limit: 100 }));
  open(t("Handover report"), () => html`<${Copied} text=${text} />`);
}
