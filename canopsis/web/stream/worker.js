/** Runs once for all tabs of a browser. Unlike Web Locks, a shared worker needs no HTTPS. */
import { serve } from "./hub.js";

addEventListener("connect", (event) => /** @type {MessageEvent} */ (event).ports.forEach(serve));
