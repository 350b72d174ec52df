/** The entry point of the console. */
import { Problem, session, writes } from "./base/api.js";
import { affectsPaging } from "./base/document.js";
import { html, render } from "./base/html.js";
import { enter, me } from "./base/me.js";
import { applyTheme } from "./base/prefs.js";
import { useStore } from "./base/store.js";
import { loadLanguage } from "./base/text.js";
import { guardAgainstDoubleClicks } from "./ui/double_click.js";
import { Login } from "./ui/login.js";
import { Shell } from "./shell.js";

const { hasSession } = document.documentElement.dataset;

const App = () => (useStore(me) ? html`<${Shell} />` : html`<${Login} />`);

applyTheme();
guardAgainstDoubleClicks();
await loadLanguage();
session.lost = () => me.set(null);
writes.review = async (request) => {
  if (affectsPaging(request.method, request.path)) await (await import("./forms/paging_effect.js")).confirmLosses(request);
};
try {
  if (hasSession !== undefined) await enter();
} catch (error) {
  if (!(error instanceof Problem)) throw error;
}
render(html`<${App} />`, document.body);
