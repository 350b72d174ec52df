/** The comments on an entity. */
import { call, post } from "../base/api.js";
import { personName } from "../base/directory.js";
import { operation, placeOf } from "../base/document.js";
import { html, useState } from "../base/html.js";
import { DETAILS_REFRESH_MS, usePage } from "../base/loading.js";
import { may, me } from "../base/me.js";
import { t } from "../base/text.js";
import { confirm } from "../forms/ask.js";
import { useUnsavedText } from "../forms/unsaved.js";
import { Moment } from "../ui/format.js";
import { complain } from "../ui/toast.js";
import { ONE } from "./facts.js";

const PATH = `${ONE}/comments`;
const FEW = 5;
const MOST = 1000;

/** @param {{id: string}} props */
export function Comments({ id }) {
  const place = placeOf(PATH, id);
  const [limit, setLimit] = useState(FEW);
  const { page, reload: read } = usePage(place, { limit }, DETAILS_REFRESH_MS, PATH);
  const [message, setMessage] = useUnsavedText(place);
  const mayWrite = may(operation("POST", PATH));
  const add = (/** @type {Event} */ event) => {
    event.preventDefault();
    post(place, { message }).then(() => (setMessage(""), read()), complain);
  };
  const remove = (/** @type {string} */ key) => confirm(t("Delete this comment?"), () => call("DELETE", `${place}/${encodeURIComponent(key)}`).then(read));
  const mayDelete = (/** @type {string} */ author) => mayWrite && (author === me.value?.name || may(operation("DELETE", ONE)));
  if (!page || !(mayWrite || page.total)) return "";
  return html`<section class="remarks" aria-label=${t("Comments")}><h3>${t("Comments")}</h3>
    ${mayWrite && html`<form onSubmit=${add}><input aria-label=${t("New comment")} value=${message} onInput=${(/** @type {any} */ event) => setMessage(event.currentTarget.value)} />
      <button disabled=${!message.trim()}>${t("Add")}</button></form>`}
    <ul>${page.data.map((/** @type {Record<string, any>} */ each) => html`<li key=${each._id}><p>${each.message} <small>${personName(each.author)}, <${Moment} at=${each.t} /></small></p>
      ${mayDelete(each.author) && html`<button class="quiet" aria-label=${t("Delete this comment?")} onClick=${() => remove(each._id)}>✕</button>`}</li>`)}</ul>
    ${page.total > limit && limit < MOST && html`<button class="more" onClick=${() => setLimit(MOST)}>${t("Show more")}</button>`}
  </section>`;
}
