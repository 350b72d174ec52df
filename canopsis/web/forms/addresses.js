/** Chooses several recipients, people or other items from lists. The value has one entry on each line. */
import { post } from "../base/api.js";
import { addressInWords, loadDirectory, useDirectory } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { acceptsOtherNames, choicesOf, labelOf as nameOf } from "../base/references.js";
import { t } from "../base/text.js";
import { capitalised } from "../ui/format.js";
import { complain } from "../ui/toast.js";

/** @typedef {import("../base/directory.js").Directory} Directory */
/** @typedef {{title: string, values: string[]}} Group */

const OF_ALARM = ["alarm:team", "alarm:team/2", "alarm:team/manager", "alarm:team/members", "alarm:owner", "alarm:assignee"];

/** Marks a choice that is a user without a contact. Choosing it makes the contact. */
const USER = "user:";

/** @param {Directory} directory @returns {Group} */
function usersWithoutContact({ users, contacts }) {
  const taken = new Set(contacts.flatMap((contact) => [contact.id, contact.user]));
  const usable = may(operation("POST", "/api/v1/users/{user_id}/contact")) ? users.filter((user) => user.mail && !taken.has(user.id)) : [];
  return { title: "Users", values: usable.map((user) => USER + user.id) };
}

/** @param {Directory} directory @param {boolean} fixed @returns {Group[]} */
const recipientGroups = (directory, fixed) => [
  { title: "Depending on the alarm", values: fixed ? [] : OF_ALARM },
  { title: "Rotas", values: directory.rotas.flatMap(({ id }) => [`rota:${id}`, `rota:${id}/2`]) },
  {
    title: "Teams",
    values: directory.teams.flatMap(({ id }) => ["", "/2", "/manager", "/members"].map((suffix) => `team:${id}${suffix}`)),
  },
  { title: "Contacts", values: directory.contacts.map(({ id }) => `contact:${id}`) },
  usersWithoutContact(directory),
  { title: "Receivers", values: directory.receivers.map(({ id }) => id) },
];

/**
 * @param {{input: Record<string, any>, change: (given: string) => void, target: string, mode?: true | "fixed" | "turns"}} props
 *   `fixed` leaves out the addresses that depend on the alarm. `turns` are people who are ordered and may repeat.
 */
export function Addresses({ input, change, target, mode }) {
  const directory = useDirectory();
  // Text that is still being typed is the last line of the value, so that saving does not lose it.
  const [typed, setTyped] = useState("");
  /** @type {string[]} */
  const chosen = input.value
    .split("\n")
    .filter(Boolean)
    .slice(0, typed ? -1 : undefined);
  const set = (/** @type {string[]} */ values, text = typed) => {
    setTyped(text);
    change([...values, text].filter(Boolean).join("\n"));
  };

  const onlyContacts = target === "contact" || mode === "turns";
  const isOfOtherItems = !onlyContacts && !["", "recipient"].includes(target);
  const choices = onlyContacts || isOfOtherItems ? choicesOf(onlyContacts ? "contact" : target) : [];
  const ids = choices.map(({ value }) => value);
  let groups = recipientGroups(directory, mode === "fixed");
  if (onlyContacts) groups = [{ title: "Contacts", values: ids }, usersWithoutContact(directory)];
  if (isOfOtherItems) groups = [{ title: "", values: ids }];
  const labelOf = (/** @type {string} */ value) => {
    const user = directory.users.find(({ id }) => USER + id === value);
    if (user) return user.full_name || user.id;
    if (onlyContacts || isOfOtherItems) return choices.find((choice) => choice.value === value)?.label ?? nameOf(target, value);
    return value.includes(":") ? capitalised(addressInWords(value)) : value;
  };
  const add = async (/** @type {any} */ event) => {
    const { value } = event.currentTarget;
    event.currentTarget.value = "";
    if (!value.startsWith(USER)) return set([...chosen, value]);
    const [contact] = (await post(`/api/v1/users/${encodeURIComponent(value.slice(USER.length))}/contact`)).data;
    set([...chosen, onlyContacts ? contact.id : `contact:${contact.id}`]);
    return void (await loadDirectory());
  };
  const commitOnEnter = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter" || !typed) return;
    event.preventDefault();
    set([...chosen, typed.trim()], "");
  };

  const chip = (/** @type {string} */ value, /** @type {number} */ index) => {
    const [before, after, name] = [chosen.slice(0, index), chosen.slice(index + 1), labelOf(value)];
    const moveUp = () => set([...before.slice(0, -1), value, ...before.slice(-1), ...after]);
    return html`<li>${mode === "turns" && index > 0 && html`<button type="button" class="quiet" aria-label=${t("{name}: earlier", { name })} onClick=${moveUp}>‹</button>`}
      <span>${name}</span><button type="button" class="quiet" aria-label=${t("Remove {name}", { name })} onClick=${() => set([...before, ...after])}>✕</button></li>`;
  };
  const optionGroup = (/** @type {Group} */ group) => {
    const offered = group.values.filter((value) => mode === "turns" || !chosen.includes(value));
    const options = offered.map((value) => html`<option value=${value}>${labelOf(value)}</option>`);
    return group.title && offered.length > 0 ? html`<optgroup label=${t(group.title)}>${options}</optgroup>` : options;
  };
  // Names are typed only if the list cannot offer all that the field accepts.
  const isListComplete = (onlyContacts || isOfOtherItems) && !acceptsOtherNames(onlyContacts ? "contact" : target);
  const placeholder = onlyContacts || isOfOtherItems ? t("or type a name") : t("or type a mail address");
  const { value: _, onInput: __, ...labelled } = input;
  return html`${chosen.length > 0 && html`<ol class="recipients">${chosen.map(chip)}</ol>`}
    <div class="chooser">
      <select ...${isListComplete ? labelled : { "aria-label": t("Add from the list") }} onChange=${(/** @type {Event} */ event) => add(event).catch(complain)}>
        <option value="">${t("Choose…")}</option>${groups.map(optionGroup)}</select>
      ${
        !isListComplete &&
        html`<input ...${labelled} value=${typed} placeholder=${target === "search" ? t("or type a search") : placeholder}
        autocomplete="off" spellcheck=${false} onKeyDown=${commitOnEnter} onInput=${(/** @type {any} */ event) => set(chosen, event.currentTarget.value)} />`
      }
    </div>`;
}
