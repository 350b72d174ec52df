/** Translates the sentences that Canopsis itself writes into an alarm's history, which is stored in English. */
import { language, t } from "../base/text.js";

/** The first template that matches is used. */
const TEMPLATES = [
  { label: "The acknowledgement expired." },
  { label: "The acknowledged problem had ended, and this is a new one." },
  { label: "The problem came back after a recovery." },
  { label: "The alarm was acknowledged at {earlier} and is now {state}." },
  { label: "The alarm was snoozed at {earlier} and is now {state}." },
  { label: "The alarm was cancelled at {earlier} and is now {state}." },
  { label: "The alarm has passed from the team {before} to {team}." },
  { label: "This now covers all firing alerts." },
  { label: "The job has missed another run." },
  { label: "A new alert fired: {text}" },
  { label: "An alert got worse: {text}" },
  { label: "The alert fired again: {text}" },
  { label: "Acknowledged the alert: {text}" },
  { label: "Snoozed the alert: {text}" },
  { label: "No longer acknowledged: {text}" },
  { label: "Resolved by {name}" },
  { label: "the alert expired: its source did not send it again" },
  { label: "the entity is disabled" },
  { label: "the entity was deleted" },
  { label: "events arrive again" },
  { label: "the source {name} has sent nothing for more than {time} (expected by {rule})" },
  { label: "the source {name} has sent nothing for more than {time} ({factor} times its usual pause)" },
  { label: "{name} has sent nothing for more than {time} (expected by {rule})" },
  { label: "{name} has sent nothing for more than {time} ({factor} times its usual pause)" },
  { label: "{name} has not called within {time} of its scheduled time ({schedule})" },
  { label: "Runbook {name}: the job {job} was started.{reason}" },
  { label: "Runbook {name}: the job {job} succeeded.{reason}" },
  { label: "Runbook {name}: the job {job} failed.{reason}" },
  { label: "Runbook {name}: the job {job} was cancelled.{reason}" },
  { label: "Runbook {name}: the job {job} was not started.{reason}" },
  { label: "Runbook {name}: the job {job} has an unknown result.{reason}" },
  { label: "{name} is OK ({ok} of {total} members OK)." },
  { label: "{name} is OK ({ok} of {total} members OK), but has lost its redundancy." },
  { label: "{name} is {state} during maintenance ({ok} of {total} members OK, needs {needs}): {causes}." },
  { label: "{name} is {state} ({ok} of {total} members OK, needs {needs}): {causes}." },
  { label: "{name} has no data ({ok} of {total} members OK, needs {needs}): {causes}." },
];

/** The parts of `{causes}`, which semicolons separate. */
const CAUSES = [
  { label: "{name} is {state} during maintenance" },
  { label: "{name} is {state} because of {checks}" },
  { label: "{name} is {state}" },
  { label: "and {number} more" },
];

/** @param {{label: string}} template */
function compile({ label }) {
  const escaped = label.replace(/[.()]/g, "\\$&");
  return { label, pattern: new RegExp(`^${escaped.replace(/\{(\w+)\}/g, "(?<$1>.*?)")}$`, "s") };
}

const SENTENCE_PATTERNS = TEMPLATES.map(compile);
const CAUSE_PATTERNS = CAUSES.map(compile);

/** @param {string} text @param {ReturnType<typeof compile>[]} patterns @returns {string} */
function translate(text, patterns) {
  for (const { label, pattern } of patterns) {
    const match = pattern.exec(text);
    if (!match) continue;
    const { state = "", earlier = "", needs = "", reason = "", causes = "", ...values } = match.groups ?? {};
    return t(label, {
      ...values,
      state: t(state),
      earlier: t(earlier),
      needs: t(needs),
      reason: reason && ` ${t(reason.trim())}`,
      causes: causes
        .split("; ")
        .map((cause) => translate(cause, CAUSE_PATTERNS))
        .join(", "),
    });
  }
  return text;
}

/** @param {string} message @returns {string} in the reader's language, or unchanged if it is not one of Canopsis's sentences */
export const translateMessage = (message) => (language() === "en" ? message : translate(message, SENTENCE_PATTERNS));
