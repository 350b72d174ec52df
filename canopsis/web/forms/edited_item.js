/** A stored item that a form edits. A write fails with 412 if somebody else has changed the item since it was read. */
import { address, call, fetched, getOne } from "../base/api.js";
import { hasRoundedInteger, omitAddedDefaults, restoreDigits } from "./stored_values.js";

/** @typedef {Record<string, any>} Item */

export class EditedItem {
  /** @type {import("../base/document.js").Schema} that of its form, which `ask` sets */
  schema = {};

  /**
   * @param {string} path of the item in the API
   * @param {Item} data the item as it was read; empty if it is not stored yet
   * @param {(data: Item) => Item} [toForm] converts it to the values of the form
   */
  constructor(path, data, toForm = (item) => item) {
    this.path = path;
    this.data = data;
    this.toForm = toForm;
  }

  get formValues() {
    return this.toForm(this.data);
  }

  /** The headers of a conditional write. The API compares only the revision in an ETag. @returns {Record<string, string>} */
  get precondition() {
    return Object.keys(this.data).length ? { "If-Match": `"${this.data.rev ?? 0}"` } : { "If-None-Match": "*" };
  }

  async reload() {
    this.data = await getOne(this.path);
  }

  /** @param {Item} values @param {string} [method] */
  async save(values, method = "PUT") {
    let body = method === "PUT" ? omitAddedDefaults(this.schema, values, this.data) : values;
    if (hasRoundedInteger(body)) body = restoreDigits(body, (await fetched(address(this.path))).text);
    return call(method, this.path, { body, headers: this.precondition });
  }
}
