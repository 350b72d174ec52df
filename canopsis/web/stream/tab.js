/** A tab's part of the live stream. Where the browser has no shared workers, the tab has a stream of its own. */
import { serve } from "./hub.js";

/** Milliseconds without a word after which the connection, or the worker, counts as dead. */
const DEAD = 20_000;

let isShared = "SharedWorker" in globalThis;

/**
 * Has `hear` told what happens to a list; the last word is always "end". Returns what ends it.
 * @param {import("./hub.js").Wish} wish @param {(word: import("./hub.js").Word) => void} hear
 */
export function subscribe(wish, hear) {
  const port = portOfHub(end);
  let silence = setTimeout(end, DEAD);
  port.onmessage = ({ data }) => {
    if (data.type === "end") return end();
    clearTimeout(silence);
    silence = setTimeout(end, DEAD);
    if (data.type === "pulse") port.postMessage("here");
    return hear(data);
  };
  port.postMessage(wish);
  addEventListener("pagehide", end);
  return end;

  function end() {
    if (!port.onmessage) return;
    port.onmessage = null;
    port.postMessage("leave");
    port.close();
    clearTimeout(silence);
    removeEventListener("pagehide", end);
    hear({ type: "end", position: "" });
  }
}

/** @param {() => void} failed called when the worker cannot be loaded */
function portOfHub(failed) {
  try {
    if (isShared) {
      const worker = new SharedWorker(new URL("worker.js", import.meta.url), { type: "module" });
      worker.onerror = () => {
        isShared = false;
        failed();
      };
      return worker.port;
    }
  } catch {
    // A browser that blocks the storage of sites refuses their shared workers too.
    isShared = false;
  }
  const { port1, port2 } = new MessageChannel();
  serve(port2);
  return port1;
}
