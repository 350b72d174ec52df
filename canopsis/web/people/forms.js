/** The dialogs that add a person, change them, or let them go. */
import { call, get, post } from "../base/api.js";
import { personField } from "../base/directory.js";
import { component, operation, placeOf, resolved } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { change } from "../base/route.js";
import { t } from "../base/text.js";
import { zones } from "../base/zones.js";
import { ask, confirmDeletion } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { formOf } from "../lists/rules.js";
import { askWithLogins, makePassword } from "../setup/logins.js";
import { say } from "../ui/toast.js";
import { Dependents, reportDisabled } from "./duties.js";

/** @typedef {Record<string, any>} Item */

export const PEOPLE = "/api/v1/people";
export const PERSON = "/api/v1/people/{person_id}";
export const CONTACTS = "/api/v1/contacts";
const CONTACT = "/api/v1/contacts/{rule_id}";

/** @param {Item} person */
export const nameOf = (person) => person.name || person.login?.id || person.id;

/** @param {Item} person @param {Item} body @returns {Promise<Item>} */
export const patchPerson = async (person, body) => (await call("PATCH", placeOf(PERSON, person.id), { body })).data[0];

function profileFields() {
  const { name, mail, timezone, phone } = component("PersonChange").properties;
  const choices = ["", ...zones()];
  return {
    name: { ...name, default: "" },
    mail: { ...mail, default: "", title: "Mail address" },
    timezone: { ...timezone, default: "", enum: choices, "x-labels": new Map(choices.map((zone) => [zone, zone])) },
    phone: { ...phone, default: "" },
  };
}

const rolesField = () => ({ ...resolved(component("LoginChange").properties.roles), default: ["operator"] });

/** @param {Item} person as saved @param {string} password @returns {import("../setup/logins.js").Login[]} */
const loginsOf = (person, password) => [{ name: nameOf(person), id: person.login.id, password }];

/** @param {() => void} done */
export function askForNewPerson(done) {
  const login = {
    withLogin: {
      type: "boolean",
      default: true,
      title: "Give them a login",
      description: t("Untick this if they log in with LDAP or single sign-on."),
    },
    roles: { ...rolesField(), "x-with": "withLogin" },
  };
  const properties = { ...profileFields(), ...(may(operation("POST", "/api/v1/users")) && login) };
  // A retry must send the same password, because the first attempt may have set it.
  const password = makePassword();
  askWithLogins(t("Add a person"), { properties, required: ["name"] }, async ({ withLogin, roles = [], ...profile }) => {
    const [person] = (await post(PEOPLE, { ...profile, ...(withLogin && { login: { roles, password } }) })).data;
    if (person.was_listed) say({ text: t("{name} was already in the list.", { name: nameOf(person) }) });
    else if (withLogin && !person.login) say({ text: t("No login was created, because this person may already have one."), stays: true });
    change({ item: person.id });
    done();
    return person.has_new_login ? loginsOf(person, password) : [];
  });
}

/** @param {Item} person @param {(person: Item) => void} saved */
export function askToEdit(person, saved) {
  const { login } = person;
  const editsRoles = login?.source === "local" && may(operation("PATCH", "/api/v1/users/{user_id}"));
  const profile = profileFields();
  const save = async (/** @type {Item} */ { roles = [], ...given }) => {
    const values = Object.keys(profile).map((field) => [field, given[field] ?? ""]);
    const body = Object.fromEntries(values.filter(([field, value]) => value !== person[field]));
    // Saving also gives the login the address that the form shows.
    if (login?.mail && login.mail !== person.mail) body.mail = given.mail;
    if (editsRoles && roles.join() !== login.roles.join()) body.login = { roles };
    saved(await patchPerson(person, body));
  };
  const properties = { ...profile, ...(editsRoles && { roles: rolesField() }) };
  ask(`${t("Edit")}: ${nameOf(person)}`, { properties }, save, { value: { ...person, roles: login?.roles }, button: t("Save") });
}

/**
 * Opens the form of a person's contact, which has all their addresses and channels.
 * @param {Item} person @param {() => void} saved
 */
export async function askForPaging(person, saved) {
  const path = placeOf(CONTACT, person.contact);
  const edited = new EditedItem(path, (await get(path)).data[0]);
  const body = operation("PUT", CONTACT)?.body ?? {};
  const { id: _, ...properties } = body.properties;
  const request = (/** @type {Item} */ given) => ({ method: "PUT", path, body: { user: "", ...given } });
  const save = async (/** @type {Item} */ given) => {
    await edited.save(request(given).body);
    saved();
  };
  ask(`${t("Edit")}: ${nameOf(person)}`, await formOf(CONTACTS, { ...body, properties }), save, {
    edited,
    button: t("Save"),
    request,
  });
}

/** @param {Item} person @param {(person: Item) => void} saved */
export function askForLogin(person, saved) {
  const properties = { id: { ...component("LoginChange").properties.id, title: "Login" }, roles: rolesField() };
  const password = makePassword();
  askWithLogins(t("Give {name} a login", { name: nameOf(person) }), { properties }, async ({ id, roles = [] }) => {
    const changed = await patchPerson(person, { login: { id, roles, password } });
    saved(changed);
    return loginsOf(changed, password);
  });
}

/** @param {Item} person */
export function askForNewPassword(person) {
  const schema = { properties: {}, "x-summary": () => t("The current password stops working, and all sessions end.") };
  askWithLogins(t("New password for {name}", { name: nameOf(person) }), schema, async () => {
    const password = makePassword();
    return loginsOf(await patchPerson(person, { login: { password } }), password);
  });
}

/** @param {Item} person @param {(person: Item | null) => void} done gets null if the person is deleted */
export async function askToLeave(person, done) {
  const { login, is_person } = person;
  const name = nameOf(person);
  /** @type {Item[]} */
  const everybody = person.contact ? (await get(PEOPLE)).data : [];
  const others = everybody.filter(({ id, paged, part_of }) => paged && !part_of && id !== person.id);
  const choices = others.map((other) => ({ id: other.id, name: nameOf(other) }));
  const replacement = { title: "Who takes over", ...personField(choices, t("Nobody")) };
  const effect = login ? t("The login is disabled at once, and {name} is no longer paged.", { name }) : t("{name} is deleted.", { name });
  const schema = {
    properties: person.contact ? { replacement } : {},
    "x-summary": () => html`<p>${effect}</p><${Dependents} person=${person} />`,
  };
  const path = `${placeOf(PERSON, person.id)}/leave`;
  const request = (/** @type {Item} */ body) => ({ method: "POST", path, body });
  const leave = async (/** @type {Item} */ body) => {
    try {
      const [left] = (await post(path, body)).data;
      if (login) reportDisabled(left);
      else done(null);
    } finally {
      // The login is disabled even if nobody could take over.
      if (login) done(person);
    }
  };
  ask(is_person ? t("Let {name} go", { name }) : t("Delete {id}?", { id: name }), schema, leave, { request });
}

/** @param {Item} person @param {() => void} deleted */
export function askToDelete(person, deleted) {
  const path = placeOf(PERSON, person.id);
  const remove = async () => {
    await call("DELETE", path);
    deleted();
  };
  return confirmDeletion(t("Delete {id}?", { id: nameOf(person) }), remove, { path, text: html`<${Dependents} person=${person} />` });
}
