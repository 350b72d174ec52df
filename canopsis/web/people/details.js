/** The details of one person, and everything that can be done about them. */
import { contactName, recipientsInWords } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may } from "../base/me.js";
import { change } from "../base/route.js";
import { t, title } from "../base/text.js";
import { OwnShifts } from "../on_call/exchange.js";
import { shown } from "../ui/format.js";
import { complain, say } from "../ui/toast.js";
import { Dependents } from "./duties.js";
import { askForLogin, askForNewPassword, askForPaging, askToDelete, askToEdit, askToLeave, nameOf, PERSON, patchPerson } from "./forms.js";

/** @typedef {Record<string, any>} Person */

/** @param {Person} person */
export function describeLogin({ login, is_person, part_of }) {
  if (part_of) return t("Further contact of {name}", { name: contactName(part_of) });
  if (!is_person) return t("Only forwards");
  if (!login) return "";
  const name = login.source === "local" ? login.id : `${login.id} (${login.source})`;
  return login.enabled ? name : t("{login}, disabled", { login: name });
}

/** @param {{id: string, done: () => void}} props */
export function PersonDetails({ id, done }) {
  const { page, error, reload } = usePage(placeOf(PERSON, id), {}, 0, PERSON);
  const person = page?.data[0];
  const changed = (/** @type {Person | null} */ saved) => {
    // A login gets another id with its first contact.
    if (saved && [person.id, id].includes(saved.id)) reload();
    else change({ item: saved?.id ?? "" });
    done();
  };
  return html`<aside class="drawer" aria-label=${t("Details")}>
    <button class="quiet close" aria-label=${t("Close")} onClick=${() => change({ item: "" })}>✕</button>
    <header><h2>${person ? nameOf(person) : id}</h2></header>
    ${error && html`<p class="error">${error}</p>`}
    ${person?.login?.enabled && person.warnings.map((/** @type {string} */ warning) => html`<p class="error" lang="en">${warning}</p>`)}
    ${person && html`<${Actions} person=${person} changed=${changed} /><${Facts} person=${person} />`}
  </aside>`;
}

/** @param {{person: Person}} props */
function Facts({ person }) {
  const { login, mail, to } = person;
  const facts = [
    [t("Mail address"), mail],
    [t("Pages go to"), to.join() === mail ? "" : recipientsInWords(to)],
    [title("phone"), person.phone],
    [title("timezone"), person.timezone],
    [t("Login"), describeLogin(person)],
    [title("roles"), login?.roles.join(", ")],
    [title("last_login"), login?.last_login && shown("last_login", login.last_login)],
  ];
  const hasTwoAddresses = login?.mail && login.mail !== mail;
  return html`
    ${person.contact && !person.paged && html`<p class="error">${t("{name} is not paged.", { name: nameOf(person) })}</p>`}
    ${hasTwoAddresses && html`<p class="error">${t("The login has the address {address}, but pages go to {mail}.", { address: login.mail, mail })}</p>`}
    <dl>${facts.filter(([, value]) => value).map(([label, value]) => html`<dt>${label}</dt><dd>${value}</dd>`)}</dl>
    <${Dependents} person=${person} />
    ${person.contact && html`<${OwnShifts} item=${{ id: person.contact }} />`}`;
}

/** @param {{person: Person, changed: (person: Person | null) => void}} props */
function Actions({ person, changed }) {
  const { login, is_person, contact } = person;
  const mayEdit = may(operation("PATCH", PERSON));
  const mayEditLogin = mayEdit && Boolean(login) && may(operation("PATCH", "/api/v1/users/{user_id}"));
  const mayGiveLogin = mayEdit && is_person && !login && may(operation("POST", "/api/v1/users"));
  const mayDelete = may(operation("DELETE", PERSON));
  const hasWorkToHandOver = login ? login.enabled || person.duties.length > 0 : true;
  const saved = (/** @type {Person} */ after) => {
    say({ text: t("{id} saved", { id: nameOf(after) }) });
    changed(after);
  };
  const leaveLabel = login && !login.enabled ? t("Hand over") : t("Let go");
  const actions = [
    { isOffered: mayEdit && is_person, label: t("Edit"), run: () => askToEdit(person, saved) },
    {
      isOffered: mayEdit && contact,
      label: is_person ? t("Addresses and channels") : t("Edit"),
      run: () => askForPaging(person, () => saved(person)),
    },
    { isOffered: mayGiveLogin, label: t("Give a login"), run: () => askForLogin(person, changed) },
    { isOffered: mayEditLogin && login.source === "local", label: t("New password"), run: () => askForNewPassword(person) },
    {
      isOffered: mayEditLogin && !login.enabled,
      label: t("Enable the login"),
      run: () => patchPerson(person, { login: { enabled: true } }).then(saved),
    },
    {
      isOffered: hasWorkToHandOver && (login ? mayEditLogin : mayEdit && mayDelete),
      label: is_person ? leaveLabel : t("Delete"),
      run: () => askToLeave(person, changed),
    },
    { isOffered: mayDelete && login && !login.enabled, label: t("Delete"), run: () => askToDelete(person, () => changed(null)) },
  ];
  return html`<div class="actions" role="group" aria-label=${t("Actions")}>
    ${actions.filter(({ isOffered }) => isOffered).map(({ label, run }) => html`<button onClick=${() => Promise.resolve(run()).catch(complain)}>${label}</button>`)}
  </div>`;
}
