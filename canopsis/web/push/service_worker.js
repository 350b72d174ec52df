/**
 * Shows pushes, and handles taps on them. It intercepts no request and caches no alarm.
 * It imports nothing, because Firefox before 147 cannot run a service worker as a module.
 */

const worker = /** @type {any} */ (globalThis);

const ICON = new URL("icon-192.png", worker.location.href).href;
const MY_PAGING = new URL("../../../console?screen=my-paging", worker.location.href).href;
/** A phone soon stops a worker, and the failure must be shown before that. */
const ACK_TIMEOUT_MS = 10_000;

worker.addEventListener("install", () => worker.skipWaiting());
worker.addEventListener("push", (/** @type {any} */ event) => event.waitUntil(showPush(event.data)));
worker.addEventListener("notificationclick", (/** @type {any} */ event) => {
  const { action, notification } = event;
  if (action === "ack") return event.waitUntil(acknowledge(notification));
  notification.close();
  return event.waitUntil(worker.clients.openWindow(notification.data?.url ?? MY_PAGING));
});

/** @param {string} title @param {Record<string, unknown>} options */
const show = (title, options) => worker.registration.showNotification(title, { icon: ICON, ...options });

/**
 * Reads the translations that subscription.js has saved.
 * @returns {Promise<(text: string) => string>} a function that translates, or else keeps the English
 */
async function loadTranslator() {
  try {
    const texts = await (await caches.match("/texts", { cacheName: "canopsis-push" }))?.json();
    return (text) => texts?.[text] ?? text;
  } catch {
    return (text) => text;
  }
}

/** @param {{json: () => any}} payload */
async function showPush(payload) {
  const t = await loadTranslator();
  try {
    const { title, body, navigate, tag, silent, data } = payload.json().notification;
    const actions = data.can_acknowledge ? [{ action: "ack", title: t("Acknowledge") }] : [];
    await show(title, { body, tag, silent, actions, renotify: !silent, requireInteraction: data.can_acknowledge, data: { url: navigate } });
  } catch {
    // iOS ends a subscription whose pushes show nothing.
    await show("Canopsis", { body: t("Open Canopsis to see your pages.") });
  }
}

/**
 * Posts to the acknowledgement link, and replaces the notification with the result.
 * @param {{title: string, tag: string, actions: unknown[], data: {url: string, title?: string}}} notification
 */
async function acknowledge({ title, tag, actions, data }) {
  const t = await loadTranslator();
  const alarmTitle = data.title ?? title;
  const timeout = new AbortController();
  setTimeout(() => timeout.abort(), ACK_TIMEOUT_MS);
  const result = await fetch(data.url, { method: "POST", credentials: "omit", signal: timeout.signal })
    .then(async (response) => ({ response, text: await response.text() }))
    .catch(() => null);
  // A proxy may respond with its own login page and the status 200.
  const isFromCanopsis = result?.response.headers.get("Content-Type")?.startsWith("text/plain");
  const outcome = isFromCanopsis ? result?.text.trim() : t("Canopsis cannot be reached. Try again.");
  if (isFromCanopsis && result?.response.ok) return show(alarmTitle, { body: outcome, tag, silent: true });

  const retry = { actions, data: { url: data.url, title: alarmTitle }, renotify: true, requireInteraction: true };
  return show(t("The acknowledgement failed"), { body: `${outcome}\n${alarmTitle}`, tag, ...retry });
}
