/**
 * Announces new alarms with a browser notification and an optional sound.
 *
 * Each search, and so each view, has its own choice: silent by default.
 */
import { prefer, prefs } from "../base/prefs.js";
import { t } from "../base/text.js";
import { STATES } from "../ui/format.js";
import { groupTitle, hostLabel, outputText, serviceLabel } from "./naming.js";

const SECONDS = 0.35;
/** What each state sounds like, in hertz. */
const TONES = [0, 440, 880, 660];

/** @typedef {Record<string, string>} Filter */

const keyOf = (/** @type {Filter} */ filter) => JSON.stringify(Object.entries(filter).sort());

/**
 * Returns how new alarms that a filter finds are told: empty, `notice` or `sound`.
 * @param {Filter} filter
 */
export const alertOf = (filter) => prefs.value.alerts[keyOf(filter)] ?? "";

/** @param {Filter} filter @param {string} alert empty, `notice` or `sound` */
export async function choose(filter, alert) {
  if (alert) await globalThis.Notification?.requestPermission();
  const { [keyOf(filter)]: _, ...others } = prefs.value.alerts;
  prefer({ alerts: alert ? { ...others, [keyOf(filter)]: alert } : others });
}

/**
 * Tells of alarms that opened just now.
 * @param {Filter} filter what found them @param {import("./model/alarm_set.js").Row[]} alarms
 */
export function announce(filter, alarms) {
  const alert = alertOf(filter);
  const [worst] = [...alarms].sort((one, other) => (TONES[other.state] ?? 0) - (TONES[one.state] ?? 0));
  if (!worst || !alert) return;
  const name = worst.followers?.title ? groupTitle(worst.followers.title) : `${hostLabel(worst)} ${serviceLabel(worst)}`;
  const title = `${t(STATES[worst.state] ?? "")}: ${name}`;
  const behind = worst.followers && !worst.followers.similar ? `${t("{count} behind it", { count: worst.followers.alarms })}\n` : "";
  const more = alarms.length > 1 ? ` (${t("{count} more", { count: alarms.length - 1 })})` : "";
  if (globalThis.Notification?.permission === "granted") new Notification(title + more, { body: behind + outputText(worst), tag: "canopsis" });
  if (alert === "sound") sound(TONES[worst.state] ?? 0);
}

/** @param {number} hertz */
function sound(hertz) {
  const context = new AudioContext();
  const tone = new OscillatorNode(context, { frequency: hertz });
  const volume = new GainNode(context, { gain: 0.15 });
  volume.gain.exponentialRampToValueAtTime(0.001, context.currentTime + SECONDS);
  tone.connect(volume).connect(context.destination);
  tone.start();
  tone.stop(context.currentTime + SECONDS);
  tone.onended = () => context.close();
}
