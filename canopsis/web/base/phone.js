/** Whether the window has the phone layout. The style sheets use the same width. */
import { Store } from "./store.js";

const narrowWindow = matchMedia("(width < 700px)");

export const phoneLayout = new Store(narrowWindow.matches);
narrowWindow.addEventListener("change", () => phoneLayout.set(narrowWindow.matches));
