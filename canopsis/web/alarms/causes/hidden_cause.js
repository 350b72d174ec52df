/** The details of a cause outside the user's scope, made from what the user's own alarms say about it. */
import { html } from "../../base/html.js";
import { follow, link } from "../../base/route.js";
import { t } from "../../base/text.js";
import { act, actions } from "../actions.js";

const ACTIONS = ["ack", "snooze"];

/** @param {{followers: import("../model/alarm_set.js").Row[]}} props */
export function HiddenCause({ followers }) {
  const { cause } = followers[0];
  const button = (/** @type {import("../actions.js").Action} */ action) =>
    html`<button onClick=${(/** @type {MouseEvent} */ event) => act(action, followers, { asks: event.shiftKey })}>${action.label}</button>`;
  const offered = actions().filter((action) => ACTIONS.includes(action.name));
  return html`<header><h2>${cause.name}</h2></header>
    <p class="explained">${t(cause.similar ? "This alarm is outside your scope. Within your scope, it is listed together with" : "This alarm is outside your scope. Within your scope, it is probably the cause of")}
      ${" "}<a href=${link({ cause: cause.alarm_id })} onClick=${follow}>${t("{count} alarm|{count} alarms", { count: followers.length })}</a>.
      ${offered.length > 0 && ` ${t("Actions apply to all of them.")}`}</p>
    <div class="actions" role="group" aria-label=${t("Actions")}>${offered.map(button)}</div>`;
}
