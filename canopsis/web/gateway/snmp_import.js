/** The buttons that import MIBs and SNMPTT files. */
import { post } from "../base/api.js";
import { operation } from "../base/document.js";
import { html } from "../base/html.js";
import { may } from "../base/me.js";
import { t } from "../base/text.js";
import { askForImport } from "../config/import.js";
import { say } from "../ui/toast.js";

const CONVERT = "/api/v1/snmp-files/convert";

export function SnmpImport() {
  if (!may(operation("POST", CONVERT))) return "";
  const mibs = () => ask("mib", t("Import MIBs"), t("Choose all your MIBs. They replace the names that were imported before."));
  const snmptt = () => ask("snmptt", t("Import SNMPTT files"), t("The snmptt.conf files. Each EVENT becomes a mapper."));
  return html`<button onClick=${mibs}>${t("Import MIBs")}</button> <button onClick=${snmptt}>${t("Import SNMPTT files")}</button>`;
}

/** @param {"mib" | "snmptt"} format @param {string} title @param {string} hint */
const ask = (format, title, hint) =>
  askForImport(title, {
    hint,
    notesTitle: t("What was not converted"),
    convert: async (files) => {
      const [{ items, problems }] = (await post(CONVERT, { format, files })).data;
      return { items, notes: problems.map((/** @type {string} */ text) => ({ text })) };
    },
    changed: () => say({ text: t("Saved. It applies to the next trap.") }),
  });
