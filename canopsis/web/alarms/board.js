/** The wall board: a large, read-only, live list. */
import { html, useEffect } from "../base/html.js";
import { useReloadAfterUpgrade } from "../base/reload.js";
import { change, route, show } from "../base/route.js";
import { useStore } from "../base/store.js";
import { t } from "../base/text.js";
import { Badge } from "./badge.js";
import { Summary } from "./summary.js";
import { UnnotifiedBanner } from "./unnotified.js";
import { load, stateOf, views } from "./views.js";

/** @param {{list: import("./model/alarm_list.js").AlarmList, children?: any}} props */
export function Board({ list, children }) {
  const { rotate = "", board = "" } = useStore(route);
  useReloadAfterUpgrade(true);
  useEffect(() => {
    if (!Number(rotate)) return undefined;
    load();
    const timer = setInterval(() => next({ rotate, board }), Number(rotate) * 1000);
    return () => clearInterval(timer);
  }, [rotate]);
  return html`<main class="board"><header><h1>${t("Alarms")}</h1><${Summary} list=${list} filter=${{}} change=${() => {}} /><${Badge} />
    <button class="quiet" onClick=${() => change({ board: "", rotate: "" })}>${t("Exit the wall board")}</button></header><${UnnotifiedBanner} list=${list} />${children}</main>`;
}

let turn = 0;

/**
 * Shows the next view that the site keeps.
 * @param {Record<string, string>} own
 */
function next(own) {
  turn += 1;
  const view = views.value[turn % views.value.length];
  if (view) show({ ...stateOf(view), ...own }, { replace: true });
}
