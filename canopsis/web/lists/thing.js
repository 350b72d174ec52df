/** The details and actions of one list item. */
import { call } from "../base/api.js";
import { recipientsInWords } from "../base/directory.js";
import { affectsPaging, below, operation, pathOfOne, placeOf, whole } from "../base/document.js";
import { html, useEffect, useState } from "../base/html.js";
import { DETAILS_REFRESH_MS, usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change } from "../base/route.js";
import { t, title } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { reportWarnings, RuleWarnings } from "../rules/warnings.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain, say } from "../ui/toast.js";
import { canCheckConnection, runTest, testSavedItem, withTestChoice } from "./connection_test.js";
import { Delivery } from "./delivery.js";
import { Facts } from "./facts.js";
import { askToDelete } from "./removal.js";
import { formOf } from "./rules.js";
import { trying } from "./trial.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {import("../base/document.js").Operation} Operation */

const ACTIONS = [{ name: "test", label: "Send a test" }, { name: "contact", label: "Make a contact" }, { name: "narrow", label: "Narrow" }];

/** @param {Item | undefined} item @param {string} id */
const labelOf = (item, id) => item?.name || item?.full_name || item?.title || id;

/** @param {{path: string, id: string, row: Item | undefined, heading?: string, about?: any, omit?: string[], cells?: import("./table.js").Cells, hasOwnActions?: boolean, offersActions?: (item: Item) => boolean, done: () => void}} props
 *   `row` is how the list has it; with `hasOwnActions`, `about` offers the actions that only these items have */
export function Thing({ path, id, row, heading, about, omit = [], cells = {}, hasOwnActions = false, offersActions = () => true, done }) {
  const one = pathOfOne(path);
  const isRead = may(operation("GET", one));
  const { page, error, reload: read } = usePage(placeOf(one, id), {}, DETAILS_REFRESH_MS, one);
  const item = page?.data[0] ?? (error ? undefined : row);
  const schema = operation("GET", one)?.answer;
  // Hide these fields while they have their default value.
  const unchanged = ["subject", "timezone"].filter((name) => (item?.[name] ?? schema?.properties?.[name]?.default) === schema?.properties?.[name]?.default);
  const after = (/** @type {string} */ text) => {
    say({ text });
    done();
    read();
  };
  return html`<aside class="drawer" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    <header><h2>${heading ?? labelOf(item, id)}</h2></header>
    ${!item && isRead && html`<${NotLoaded} error=${error} />`}
    ${item?.unusable && html`<p class="error">${t("This release cannot use the rule. Change it or delete it.")}</p>`}
    ${item?.ambiguous && html`<p class="error">${t("The rule is in force, but one of its values is ambiguous. Edit the rule to correct it.")}</p>`}
    ${item?.pattern && html`<${RuleWarnings} rule=${item} />`}
    ${item && about && html`<${about} item=${item} />`}
    ${item && offersActions(item) && html`<${Buttons} path=${path} one=${one} id=${id} item=${item} after=${after} done=${done} hasOwnActions=${hasOwnActions} />`}
    ${item && html`<${Facts} item=${whole(schema, item)} schema=${schema} omit=${[...omit, ...unchanged, ...(item.pattern || item.connected_tools ? ["warnings"] : [])]} cells=${cells} />`}
  </aside>`;
}

/** @param {{path: string, one: string, id: string, item: Item, after: (text: string) => void, done: () => void, hasOwnActions: boolean}} props */
function Buttons({ path, one, id, item, after, done, hasOwnActions }) {
  const put = operation("PUT", one);
  const place = placeOf(one, id);
  const save = async (/** @type {EditedItem} */ edited, /** @type {Item} */ { sendsTest, ...given }) => {
    const { data } = await edited.save(given);
    const saved = t("{id} saved", { id: labelOf(data[0], id) });
    after(saved);
    if (data[0].connected_tools && data[0].warnings?.length) say({ text: saved, details: data[0].warnings, bad: true });
    else reportWarnings(data[0]);
    testSavedItem(path, { ...given, id }, sendsTest);
  };
  const edit = async () => {
    const { id: _, ...properties } = put?.body?.properties ?? {};
    const edited = new EditedItem(place, item);
    const request = (/** @type {Item} */ { sendsTest: _, ...body }) => ({ method: "PUT", path: place, body });
    ask(`${t("Edit")}: ${labelOf(item, id)}`, withTestChoice(await formOf(path, { ...put?.body, properties })), (given) => save(edited, given), { edited, button: t("Save"), request: affectsPaging("PUT", place) ? request : undefined, ...trying(path, id) });
  };
  const removeNow = async () => {
    await call("DELETE", place);
    change({ item: "" });
    done();
  };
  const remove = () => askToDelete(path, { ...item, id }, removeNow).catch(complain);
  const own = below(hasOwnActions ? "" : one).map((each) => operation("POST", each)).filter((each) => may(each));
  const [tests, setTests] = useState(/** @type {string[]} */ ([]));
  useEffect(() => setTests([]), [id]);
  return html`<div class="actions" role="group" aria-label=${t("Actions")}>
    ${may(put) && html`<button onClick=${() => edit().catch(complain)}>${t("Edit")}</button>`}
    ${own.map((each) => html`<${Own} action=${each} path=${path} id=${id} item=${item} after=${after} follow=${setTests} />`)}
    ${may(operation("DELETE", one)) && html`<button class="quiet" onClick=${remove}>${t("Delete")}</button>`}
  </div>
  ${tests.map((each) => html`<${Delivery} key=${each} id=${each} />`)}`;
}

/**
 * An action that only things of this list have.
 * @param {{action: Operation, path: string, id: string, item: Item, after: (text: string) => void, follow: (ids: string[]) => void}} props
 *   `follow` gets the notifications that it queues
 */
function Own({ action, path, id, item, after, follow }) {
  const verb = action.path.split("/").pop() ?? "";
  if (verb === "check") return canCheckConnection(path, item) && html`<button onClick=${() => runTest(path, id)}>${t("Test the connection")}</button>`;
  const name = t(ACTIONS.find((each) => each.name === verb)?.label ?? title(verb));
  const warning = () => t("This really sends a test message to: {recipients}.", { recipients: item.to?.length ? recipientsInWords(item.to) : id });
  const explanation = { test: warning, contact: () => t("The contact follows the name and the mail address of this user."), narrow: () => t("A narrowed tool keeps its key and can still send. It can no longer read, mute or set downtimes.") }[verb];
  const send = async (/** @type {Item} */ given) => {
    // What was left as it is is not sent: a letter whose body nobody touched is replayed as it came.
    const changed = Object.fromEntries(Object.entries(given).filter(([key, value]) => value !== item[key]));
    const answer = await call("POST", placeOf(action.path, id), { body: Object.keys(changed).length ? changed : undefined });
    if (action.answer?.properties?.notification_id) follow(answer.data.map((/** @type {Item} */ each) => each.notification_id));
    else after(t("{action}: done", { action: name }));
  };
  return html`<button onClick=${() => ask(name, { ...action.body, "x-summary": explanation }, send, { value: item, button: name })}>${name}</button>`;
}
