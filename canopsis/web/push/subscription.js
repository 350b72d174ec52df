/** This browser's push subscription. */
import { address, call, get, getOne, post } from "../base/api.js";
import { me } from "../base/me.js";
import { t } from "../base/text.js";

export const DEVICES = "/api/v1/me/devices";

/** A subscription belongs to the folder of its worker, so this has "app" in place of the release's hash. */
const WORKER = address("/console/app/push/service_worker.js");

const storageKey = () => `canopsis-device ${WORKER} ${me.value?.name}`;

/** @returns {{id?: string, endpoint?: string}} what the site was last sent about this browser */
export const thisDevice = () => JSON.parse(localStorage.getItem(storageKey()) ?? "{}");

/** Returns why this browser cannot get pushes, or "" if it can. */
export function findObstacle() {
  if (!isSecureContext) return t("Push needs HTTPS. Open the console at its https:// address.");
  if (!("PushManager" in globalThis))
    return t("This browser has no push. On an iPhone, add Canopsis to the Home Screen and open it there.");
  return Notification.permission === "denied" ? t("Notifications are blocked. Allow them for this site in the browser's settings.") : "";
}

/** Subscribes this browser. Call it directly from a tap, or the browser does not ask for permission. */
export async function addThisDevice() {
  if ((await Notification.requestPermission()) !== "granted") {
    throw new Error(t("Notifications are blocked. Allow them for this site in the browser's settings."));
  }
  const pushManager = await startWorker();
  // An earlier subscription may have ended at the push service, or belong to another user.
  await (await pushManager.getSubscription())?.unsubscribe();
  const { endpoint, keys } = await subscribe(pushManager);
  const { data } = await post(DEVICES, { name: describeBrowser(), endpoint, keys });
  localStorage.setItem(storageKey(), JSON.stringify({ id: data[0].id, endpoint }));
}

/** Sends the subscription again if the browser has replaced it. iOS does that without an event. */
export async function syncThisDevice() {
  const known = thisDevice();
  if (!known.id) return;
  const device = (await get(DEVICES)).data.find((/** @type {{id: string}} */ each) => each.id === known.id);
  if (!device) return localStorage.removeItem(storageKey());
  try {
    const { endpoint, keys } = await subscribe(await startWorker());
    if (endpoint === known.endpoint) return;
    await call("PUT", `${DEVICES}/${device.id}`, { body: { name: device.name, endpoint, keys } });
    localStorage.setItem(storageKey(), JSON.stringify({ id: device.id, endpoint }));
  } catch (cause) {
    throw new Error(t("This device may not get pushes. Under My paging, remove it and add it again."), { cause });
  }
}

/**
 * Returns the current subscription, or else a new one.
 * @param {PushManager} pushManager
 */
async function subscribe(pushManager) {
  const { public_key: applicationServerKey } = await getOne("/api/v1/me/push-key");
  return (await pushManager.subscribe({ userVisibleOnly: true, applicationServerKey })).toJSON();
}

async function startWorker() {
  const texts = ["Acknowledge", "The acknowledgement failed", "Canopsis cannot be reached. Try again.", "Open Canopsis to see your pages."];
  // The worker must show a push without a request, so it gets its translations through a cache.
  const cache = await caches.open("canopsis-push");
  await cache.put("/texts", new Response(JSON.stringify(Object.fromEntries(texts.map((text) => [text, t(text)])))));
  const registration = await navigator.serviceWorker.register(WORKER);
  // The worker controls no page, so `serviceWorker.ready` would never resolve.
  const starting = registration.installing ?? registration.waiting;
  while (!registration.active && starting && starting.state !== "redundant") {
    await new Promise((resolve) => starting.addEventListener("statechange", resolve, { once: true }));
  }
  return registration.pushManager;
}

function describeBrowser() {
  const firstOf = (/** @type {string[]} */ names) => names.find((name) => navigator.userAgent.includes(name));
  const system = firstOf(["iPhone", "iPad", "Android", "Windows", "Mac", "Linux"]);
  const browser = firstOf(["Firefox", "Edg", "Chrome", "Safari"])?.replace("Edg", "Edge");
  return [system, browser].filter(Boolean).join(" ");
}
