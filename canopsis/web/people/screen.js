/** The list of people: everybody who is paged or logs in, and the contacts that only forward. */
import { loadDirectory, recipientsInWords, useDirectory } from "../base/directory.js";
import { operation } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { askForNew, List } from "../lists/list.js";
import { InactiveContacts } from "../on_call/inactive.js";
import { shown } from "../ui/format.js";
import { loadProgress } from "../ui/setup_progress.js";
import { complain } from "../ui/toast.js";
import { describeLogin, PersonDetails } from "./details.js";
import { askForNewPerson, CONTACTS, PEOPLE } from "./forms.js";
import { Pairs } from "./pairs.js";

/** @type {import("../lists/table.js").Cells} */
const CELLS = {
  name: ({ id, name, login }) => name || login?.id || id,
  to: ({ to, mail }) => recipientsInWords(to) || mail,
  login: describeLogin,
  roles: ({ login }) => login?.roles.join(", ") ?? "",
  last_login: ({ login }) => (login?.last_login ? shown("last_login", login.last_login) : ""),
};

/** @param {{screen: import("../base/route.js").Screen}} props */
export function People({ screen }) {
  useDirectory();
  const [changes, setChanges] = useState(0);
  const [decisions, setDecisions] = useState(0);
  const changed = () => {
    loadDirectory();
    setChanges((count) => count + 1);
  };
  const decided = () => {
    changed();
    setDecisions((count) => count + 1);
  };
  const tools = (/** @type {() => void} */ reload) => {
    const added = () => {
      reload();
      changed();
      loadProgress();
    };
    return (
      may(operation("POST", PEOPLE)) &&
      html`<button onClick=${() => askForNew(CONTACTS, t("New forwarding contact"), added).catch(complain)}>${t("New forwarding contact")}</button>
        <button class="main" onClick=${() => askForNewPerson(added)}>${t("Add a person")}</button>`
    );
  };
  const columns = may(operation("GET", "/api/v1/users")) ? screen.columns : "name to timezone";
  return html`<${InactiveContacts} key=${`inactive ${changes}`} /><${Pairs} key=${`pairs ${changes}`} decided=${decided} />
    <${List} key=${decisions} screen=${{ ...screen, columns }} cells=${CELLS} tools=${tools} details=${PersonDetails} changed=${changed} />`;
}
