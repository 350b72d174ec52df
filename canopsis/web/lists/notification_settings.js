/** The site-wide settings of notifications: the address in links, the fallback recipients and the heartbeat URL. */
import { get, publicAddress } from "../base/api.js";
import { recipientsInWords, useDirectory } from "../base/directory.js";
import { operation, pathOfOne, placeOf } from "../base/document.js";
import { html } from "../base/html.js";
import { usePage } from "../base/loading.js";
import { may, me } from "../base/me.js";
import { t } from "../base/text.js";
import { ownZone, zones } from "../base/zones.js";
import { ask } from "../forms/ask.js";
import { EditedItem } from "../forms/edited_item.js";
import { NotLoaded } from "../ui/placeholder.js";
import { complain, say } from "../ui/toast.js";
import { runTest } from "./connection_test.js";

/** @typedef {{timezone?: string, console_url?: string, fallback?: string[], heartbeat_url?: string, description?: string}} Settings */

export const SETTINGS = "/api/v1/notification-settings";
const ID = "default";
const LOOPBACK = /^https?:\/\/(localhost|127\.[\d.]+|\[::1\])([:/]|$)/;

/**
 * Opens the form of the settings, and calls `done` once they are saved.
 * @param {string} title @param {() => unknown} done
 */
export async function askForSettings(title, done) {
  /** @type {Settings} */
  const settings = (await get(SETTINGS)).data[0] ?? {};
  const itemPath = pathOfOne(SETTINGS);
  const path = placeOf(itemPath, ID);
  const request = (/** @type {Settings} */ values) => ({ method: "PUT", path, body: { description: settings.description, ...values } });
  const save = async (/** @type {Settings} */ values) => {
    await edited.save({ description: edited.data.description, ...values });
    if (me.value) me.set({ ...me.value, site_timezone: values.timezone ?? "" });
    say({ text: t("Settings saved") });
    if (values.heartbeat_url && values.heartbeat_url !== settings.heartbeat_url) runTest(SETTINGS, ID);
    done();
  };
  const fields = operation("PUT", itemPath)?.body?.properties ?? {};
  const ownAddress = publicAddress("/console");
  // An edit of other settings must not give the site the zone of this browser.
  const proposesZone = !("rev" in settings) || Boolean(settings.timezone);
  const properties = {
    timezone: {
      ...fields.timezone,
      title: "Time zone of the site",
      enum: zones(),
      ...(proposesZone && { format: "x-zone", "x-proposed": ownZone() }),
    },
    console_url: { ...fields.console_url, title: "Console address", "x-offer": ownAddress },
    fallback: {
      ...fields.fallback,
      title: "Fallback recipients",
      description: t(
        "Who is notified when a rule reaches nobody, or Canopsis is down. Empty: whoever is on call in any rota, and then the administrators.",
      ),
      "x-addresses": "fixed",
    },
    heartbeat_url: { ...fields.heartbeat_url, title: "Heartbeat URL" },
    push_services: { ...fields.push_services, title: "Push services" },
  };
  const proposed = LOOPBACK.test(ownAddress) ? {} : { console_url: ownAddress };
  const edited = new EditedItem(placeOf(itemPath, ID), settings, (stored) => (Object.keys(stored).length ? stored : proposed));
  const warning = (/** @type {Settings} */ { console_url }) =>
    LOOPBACK.test(console_url || ownAddress) &&
    t("Links to 127.0.0.1 or localhost do not open on a phone. Enter the address that other people use for this console.");
  ask(title, { properties, "x-summary": warning }, save, { edited, button: t("Save"), request });
}

/** @param {{screen: import("../base/route.js").Screen}} props */
export function NotificationSettings({ screen }) {
  const { page, error, reload } = usePage(screen.path);
  /** @type {Settings | null} */
  const settings = page && (page.data[0] ?? {});
  useDirectory();

  const put = operation("PUT", pathOfOne(screen.path));
  const edit = () => askForSettings(t(screen.title), reload).catch(complain);

  return html`<main class="things">
    <div class="tools"><h1>${t(screen.title)}</h1>
      ${settings && may(put) && html`<button class="main" onClick=${edit}>${t("Edit")}</button>`}</div>
    ${!settings && html`<${NotLoaded} error=${error} />`}
    ${
      settings &&
      html`<section class="list notification-settings" tabindex="0" aria-label=${t(screen.title)}>
      <table><tbody>
        <tr><th scope="row">${t("Time zone of the site")}</th>
          <td>${settings.timezone || t("Not set. Rules and rotas must name their own.")}</td></tr>
        <tr><th scope="row">${t("Console address")}</th>
          <td>${settings.console_url || t("Not set. Links in messages use the address from the deployment.")}</td></tr>
        <tr><th scope="row">${t("Fallback recipients")}</th>
          <td>${recipientsInWords(settings.fallback ?? []) || t("Not set: whoever is on call in any rota, and then the administrators.")}</td></tr>
        <tr><th scope="row">${t("Heartbeat URL")}</th>
          <td>${settings.heartbeat_url || t("Not set. If all hosts of Canopsis fail, nobody notices.")}</td></tr>
      </tbody></table>
    </section>`
    }
  </main>`;
}
