/** The forms for rotas and overrides. */
import { call, get, post } from "../base/api.js";
import { contactName, loadDirectory, PEOPLE, rotaName } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { may, me } from "../base/me.js";
import { t } from "../base/text.js";
import { siteZone } from "../base/zones.js";
import { ask, confirmDeletion } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { askToDelete } from "../lists/removal.js";
import { say } from "../ui/toast.js";
import { rotaFields, saveRota, toForm } from "./rota_form.js";

export const ROTAS = "/api/v1/rotas";
export const ROTA = `${ROTAS}/{rule_id}`;
export const OVERRIDES = `${ROTA}/overrides`;
export const OVERRIDE = `${OVERRIDES}/{override_id}`;

const MOST_CHOICES = 500;

/** Returns whether the user may do this to any rota. A team edits its own, but neither creates nor deletes one.
 * @param {string} method @param {string} path */
export const mayForAnyRota = (method, path) => may(operation(method, path)) && !me.value?.bounded.includes(operation(method, path)?.right ?? "");

/** @param {string} zone */
const fields = (zone) => rotaFields(operation("POST", ROTAS)?.body?.properties ?? {}, zone);

/** @param {(id: string) => void} done */
export function makeRota(done) {
  const save = async (/** @type {Record<string, any>} */ given) => done((await saveRota(given, undefined, (rota) => post(ROTAS, rota))).data[0].id);
  const request = (/** @type {Record<string, any>} */ given) => saveRota(given, undefined, async (body) => ({ method: "POST", path: ROTAS, body }));
  ask(t("New rota"), { properties: fields(siteZone()), required: ["id"] }, save, { value: toForm({ timezone: siteZone() }), button: t("Save"), request });
}

/** @param {string} id @param {() => void} done */
export async function editRota(id, done) {
  const edited = new EditedItem(placeOf(ROTA, id), (await get(placeOf(ROTA, id))).data[0], toForm);
  const save = async (/** @type {Record<string, any>} */ given) => {
    await saveRota(given, edited.data.timezone ?? "UTC", (body) => edited.save(body));
    loadDirectory();
    say({ text: t("{id} saved", { id: given.name || id }) });
    done();
  };
  const request = (/** @type {Record<string, any>} */ given) =>
    saveRota(given, edited.data.timezone ?? "UTC", async (body) => ({ method: "PUT", path: placeOf(ROTA, id), body }));
  const { id: _, ...properties } = fields(edited.data.timezone ?? "UTC");
  ask(`${t("Edit")}: ${rotaName(id)}`, { properties }, save, { edited, button: t("Save"), request });
}

/** @param {string} id @param {() => void} done */
export const deleteRota = (id, done) => askToDelete(ROTAS, { id, name: rotaName(id) }, () => call("DELETE", placeOf(ROTA, id)).then(done));

/** Returns what all contacts are called, by id; none where they cannot all be offered. */
async function choices() {
  const page = may(operation("GET", PEOPLE)) ? await get(PEOPLE, { limit: MOST_CHOICES }) : null;
  /** @type {{id: string, name: string, inactive: boolean}[]} */
  const all = page && page.total <= MOST_CHOICES ? page.data : [];
  return new Map(all.filter(({ inactive }) => !inactive).map(({ id, name }) => [id, name]));
}

/** @param {string} rota @param {{start: number, stop: number} | null} span what the form begins with @param {() => void} done */
export async function addOverride(rota, span, done) {
  const schema = operation("POST", OVERRIDES)?.body ?? {};
  const labels = await choices();
  const contact = { ...schema.properties.contact, ...(labels.size && { enum: [...labels.keys()], "x-labels": labels, default: undefined }) };
  const text = (/** @type {number} */ seconds) => new Date(seconds * 1000).toISOString();
  const times = span && { start: span.start > Date.now() / 1000 ? text(span.start) : undefined, stop: text(span.stop) };
  const value = { contact: labels.has(me.value?.name ?? "") ? me.value?.name : undefined, ...times };
  const save = async (/** @type {Record<string, any>} */ given) => {
    const [added] = (await post(placeOf(OVERRIDES, rota), given)).data;
    reportOverride(added);
    done();
  };
  ask(`${t("Add an override")}: ${rotaName(rota)}`, { ...schema, properties: { ...schema.properties, contact } }, save, { value, button: t("Save") });
}

/** @param {{contact: string, warnings?: string[]}} added */
export function reportOverride({ contact, warnings }) {
  const name = { contact: contactName(contact) };
  say(warnings ? { text: t("The override for {contact} is saved, with a warning", name), details: warnings, bad: true } : { text: t("{contact} stands in", name) });
}

/** @param {string} rota @param {string} id @param {() => void} done */
export function removeOverride(rota, id, done) {
  const path = `${placeOf(OVERRIDES, rota)}/${id}`;
  confirmDeletion(id === "imported" ? t("Remove all imported shifts?") : t("Remove this override?"), () => call("DELETE", path).then(done), { path });
}
