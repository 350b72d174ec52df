/** The dialog in which users change their own password. */
import { call, Problem } from "../base/api.js";
import { operation } from "../base/document.js";
import { me } from "../base/me.js";
import { t } from "../base/text.js";
import { ask } from "../forms/ask.js";
import { loginNotice } from "../ui/login.js";

export const PASSWORD = "/api/v1/me/password";

export function askForPassword() {
  const { old, password } = operation("PUT", PASSWORD)?.body?.properties ?? {};
  const properties = {
    old: { ...old, title: "Current password", description: "" },
    password: { ...password, title: "New password", description: "" },
    repeated: { ...password, title: "Repeat the new password", description: "" },
  };
  const save = async (/** @type {Record<string, any>} */ { repeated, ...body }) => {
    if (repeated !== body.password)
      throw new Problem(0, { field: "repeated", detail: t("The two new passwords differ. Type them again.") });
    await call("PUT", PASSWORD, { body });
    // The change has ended this session.
    loginNotice.set(t("Your password is changed. Log in with the new one."));
    me.set(null);
  };
  ask(t("Change password"), { properties, required: Object.keys(properties) }, save, { button: t("Save") });
}
