/** Imports business processes of Icinga or services of Zabbix. */
import { post } from "../base/api.js";
import { t } from "../base/text.js";
import { askForImport as askForFiles } from "../config/import.js";
import { BUSINESS_SERVICES } from "./health.js";

/** @param {() => void} changed */
export const askForImport = (changed) =>
  askForFiles(t("Import business services"), {
    hint: t("The .conf files of Icinga Business Process, or the services of Zabbix as JSON."),
    notesTitle: t("What changes its meaning"),
    convert: async (files) => (await post(`${BUSINESS_SERVICES}/convert`, { files })).data[0],
    changed,
  });
