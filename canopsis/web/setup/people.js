/** Adds people, and puts them in a new or an existing rota, in one form. */
import { call, get, Problem, post } from "../base/api.js";
import { loadDirectory, unusedId } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { lastHandover } from "../base/handover.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { siteZone, zones } from "../base/zones.js";
import { say } from "../ui/toast.js";
import { askWithLogins, makePassword } from "./logins.js";

/** @typedef {Record<string, any>} Item */
/** @typedef {import("./logins.js").Login} Login */

const MAIL_ADDRESS = /^[^\s@]+@[^\s@]+$/;
const ROTA = "/api/v1/rotas/{rule_id}";

/** The choices for the rota that are not an id. An id has no colon. */
const NEW_ROTA = "rota:new";
const NO_ROTA = "rota:none";

/**
 * Adds the people who are not in the list yet, and returns the ids of all.
 * @param {Item[]} people @param {boolean} withLogins @param {Login[]} logins receives the logins that are created
 */
async function addPeople(people, withLogins, logins) {
  const rows = people.map(({ name = "", mail = "" }, index) => ({ name, mail: mail.trim(), index })).filter((row) => row.name || row.mail);
  const invalid = rows.find(({ mail }) => !MAIL_ADDRESS.test(mail));
  if (invalid)
    throw new Problem(0, { field: `people[${invalid.index}].mail`, detail: t("Enter a mail address, such as ann@example.org.") });

  const ids = [];
  const withoutLogin = [];
  for (const { name, mail, index } of rows) {
    const password = makePassword();
    const [person] = (
      await post("/api/v1/people", { name, mail, ...(withLogins && { login: { password } }) }).catch((error) => {
        throw error instanceof Problem ? new Problem(0, { field: `people[${index}].mail`, detail: error.message }) : error;
      })
    ).data;
    ids.push(person.contact);
    if (person.has_new_login) logins.push({ name: person.name || mail, id: person.login.id, password });
    if (withLogins && !person.login) withoutLogin.push(person.name || mail);
  }
  if (withoutLogin.length)
    say({ text: t("These people got no login, because they may already have one. See People."), details: withoutLogin, stays: true });
  return ids;
}

/** @param {string} choice `ROTA`, or `ROTA/INDEX` for one of its layers @param {string[]} ids */
async function addToRota(choice, ids) {
  const [rotaId = "", layerIndex] = choice.split("/");
  const path = placeOf(ROTA, rotaId);
  const { data, etag } = await get(path);
  const [rota] = data;
  const layer = layerIndex ? rota.layers[Number(layerIndex)] : rota;
  const before = layer.members ?? [];
  layer.members = [...before, ...ids.filter((id) => !before.includes(id))];
  const body = layerIndex
    ? { layers: rota.layers }
    : { members: rota.members, ...(!rota.start && { start: lastHandover(rota.timezone ?? "UTC") }) };
  await call("PATCH", path, { body, headers: { "If-Match": etag } });
}

/** @param {Item} given @param {Login[]} logins */
async function save({ known = [], people = [], withLogins = false, rota = NEW_ROTA, timezone = siteZone() }, logins) {
  const members = [...new Set([...known, ...(await addPeople(people, withLogins, logins))])];
  if (!members.length) throw new Problem(0, { field: "people", detail: t("Add at least one person.") });
  if (rota === NEW_ROTA) {
    const { rotas } = await loadDirectory();
    await post("/api/v1/rotas", { id: unusedId("operations", rotas), members, start: lastHandover(timezone), timezone });
  } else if (rota !== NO_ROTA) await addToRota(rota, members);
}

/** @param {Item[]} rotas */
function rotaField(rotas) {
  const labels = new Map();
  for (const { id, name, members = [], layers = [] } of rotas) {
    if (members.length || !layers.length) labels.set(id, name || id);
    for (const [index, layer] of layers.entries())
      labels.set(`${id}/${index}`, `${name || id}: ${layer.name || t("Layer {number}", { number: index + 2 })}`);
  }
  // The demo's rotas are deleted with the demo.
  const first = [...labels.keys()].find((choice) => !choice.startsWith("demo-")) ?? NEW_ROTA;
  labels.set(NEW_ROTA, t("A new rota")).set(NO_ROTA, t("No rota"));
  return { type: "string", title: "Add them to", default: first, enum: [...labels.keys()], "x-labels": labels };
}

/** @param {Item} given */
function describeTurns({ rota = NEW_ROTA }) {
  if (rota === NO_ROTA) return "";
  return rota === NEW_ROTA
    ? t("They take turns of one week, from Monday at 09:00. The first is on call now, and the next is the second on call.")
    : t("They take their turns after the current members.");
}

/** @param {() => void} changed */
export async function askForPeople(changed) {
  const { contacts, users, rotas } = await loadDirectory();
  const person = { properties: { name: { type: "string" }, mail: { type: "string", title: "Mail address" } } };
  const known = { type: "array", items: { type: "string" }, title: "People in the list", "x-addresses": "turns" };
  const people = { type: "array", items: person, title: "New people", "x-item": { title: "Person {number}", label: "Add a person" } };
  const withLogins = {
    type: "boolean",
    default: true,
    title: "Give each new person a login as operator",
    description: t("Untick this if they log in with LDAP or single sign-on."),
  };
  const properties = {
    ...(rotas.length > 0 && { rota: rotaField(rotas) }),
    ...((contacts.length > 0 || users.some((user) => user.mail)) && { known }),
    people,
    timezone: { type: "string", title: "Time zone of a new rota", enum: zones(), format: "x-zone", "x-proposed": siteZone() },
    ...(may(operation("POST", "/api/v1/users")) && { withLogins }),
  };
  // An attempt that fails halfway has created some logins, whose passwords must still be shown.
  /** @type {Login[]} */
  const logins = [];
  const act = async (/** @type {Item} */ given) => {
    await save(given, logins);
    changed();
    return logins;
  };
  askWithLogins(t("People and rota"), { properties, "x-summary": describeTurns }, act, { value: { people: [{}, {}] }, logins });
}
