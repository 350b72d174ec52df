/** The login form. */
import { address, get, Problem } from "../base/api.js";
import { html, useEffect, useState } from "../base/html.js";
import { logIn } from "../base/me.js";
import { Store, useStore } from "../base/store.js";
import { t } from "../base/text.js";

/** @typedef {{name: string, kind: "password" | "redirect", url: string}} Way */

/** Says why the user has to log in again. */
export const loginNotice = new Store("");

export function Login() {
  const notice = useStore(loginNotice);
  const [ways, setWays] = useState(/** @type {Way[]} */ ([]));
  const [problem, setProblem] = useState("");
  const [busy, setBusy] = useState(false);
  useEffect(() => {
    get("/api/v1/login").then((found) => setWays(found.data), (error) => setProblem(error.message));
  }, []);
  const next = location.pathname + location.search;
  const submit = async (/** @type {any} */ event) => {
    event.preventDefault();
    const { username, password } = event.currentTarget.elements;
    setBusy(true);
    try {
      await logIn(username.value.trim(), password.value);
      loginNotice.set("");
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      setProblem(error.status === 401 ? t("Wrong name or password.") : error.message);
      setBusy(false);
    }
  };
  return html`<main class="login"><form onSubmit=${submit}>
    <h1><i class="logo"></i>Canopsis</h1>
    ${notice && html`<p role="status">${notice}</p>`}
    ${ways.some((each) => each.kind === "password") && html`
      <label>${t("Name")}<input name="username" autocomplete="username" autocapitalize="none" required autofocus /></label>
      <label>${t("Password")}<input name="password" type="password" autocomplete="current-password" required /></label>
      <button class="main" disabled=${busy}>${t("Log in")}</button>`}
    ${problem && html`<p class="error" role="alert">${problem}</p>`}
    ${ways.filter((each) => each.kind === "redirect").map((each) => html`<a class="way" href=${address(each.url, { next })}>${t("Log in with {name}", { name: each.name })}</a>`)}
  </form></main>`;
}
