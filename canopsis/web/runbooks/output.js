/** The output of a job. JSON in it is shown as one line for each field. */
import { html, useLayoutEffect, useMemo, useRef } from "../base/html.js";
import { t } from "../base/text.js";
import { download } from "../ui/copy.js";

const ANSIBLE_PADDING = / \*{10,}\r?$/gm;
const ANSIBLE_RESULT = / => (\{.*\})$/gm;
const JSON_STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;

/** @param {string} text */
const indent = (text) => text.replace(/^/gm, "  ");

/** @param {any} value */
const hasFields = (value) => value !== null && typeof value === "object" && Object.keys(value).length > 0;

/** @param {any} value @returns {string} */
function formatValue(value) {
  if (typeof value === "string") return value.trimEnd();
  if (!hasFields(value)) return JSON.stringify(value);
  if (Array.isArray(value)) return value.map((item) => `- ${indent(formatValue(item)).slice(2)}`).join("\n");
  const lines = Object.entries(value).map(([name, field]) => {
    const text = formatValue(field);
    return hasFields(field) || text.includes("\n") ? `${name}:\n${indent(text)}` : `${name}: ${text}`;
  });
  return lines.join("\n");
}

/** @param {string} text @returns {string} the text itself, unless it is a JSON object or array */
function formatJson(text) {
  try {
    if (!hasFields(JSON.parse(text))) return text;
    // Numbers are read as strings, because JavaScript would round a long id.
    return formatValue(JSON.parse(text.replace(JSON_STRING_OR_NUMBER, (token) => (token.startsWith('"') ? token : `"${token}"`))));
  } catch {
    return text;
  }
}

/** @param {string} text a webhook's response, or the log of a playbook */
export const formatOutput = (text) =>
  formatJson(text)
    .replace(ANSIBLE_PADDING, "")
    .replace(ANSIBLE_RESULT, (_, result) => `\n${indent(formatJson(result))}`);

/**
 * Follows the end of the output, unless the reader has scrolled up.
 * @param {{job: string, text: string}} props
 */
export function Output({ job, text }) {
  const formatted = useMemo(() => formatOutput(text), [text]);
  const box = useRef(/** @type {any} */ (null));
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (isAtEnd.current) box.current.scrollTop = box.current.scrollHeight;
  }, [text]);
  const notePosition = () => {
    isAtEnd.current = box.current.scrollHeight - box.current.scrollTop - box.current.clientHeight < 20;
  };
  return html`<pre class="job-output" tabindex="0" ref=${box} onScroll=${notePosition}>${formatted}</pre>
    <p><button onClick=${() => download(`${job}.txt`, text, "text/plain")}>${t("Save the raw output")}</button></p>`;
}
