/** Merges the user's edits of a form with somebody else's. */

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Drafts} Drafts */
/**
 * @typedef {object} Merge
 * @property {Drafts} drafts
 * @property {string[][]} taken the paths of the fields that only the other person has changed
 * @property {{path: string[], theirs: Draft}[]} conflicts the fields that both have changed; `drafts` has the user's value
 */

/** @param {Draft | undefined} draft */
const contentOf = (draft) => JSON.stringify(draft, (name, value) => (name === "emptyIsSent" || name === "stored" ? undefined : value));

/** @param {Draft | undefined} one @param {Draft | undefined} other */
export const isSameDraft = (one, other) => one === other || contentOf(one) === contentOf(other);

/**
 * @param {{base: Drafts, mine: Drafts, theirs: Drafts}} versions
 *   `base` is what the user began with. A field that is missing from `mine` is one that they have not changed.
 * @returns {Merge}
 */
export function mergeDrafts({ base, mine, theirs }) {
  /** @type {Merge} */
  const merge = { drafts: { ...theirs }, taken: [], conflicts: [] };
  for (const [name, their] of Object.entries(theirs)) {
    const [original, my] = [base[name], mine[name]];
    if (!my || isSameDraft(my, their)) continue;
    if (isSameDraft(my, original)) {
      merge.taken.push([name]);
    } else if ([original, my, their].every((draft) => draft?.kind === "part")) {
      const inner = mergeDrafts({ base: original.given, mine: my.given, theirs: their.given });
      merge.drafts[name] = { ...their, given: inner.drafts };
      merge.taken.push(...inner.taken.map((path) => [name, ...path]));
      merge.conflicts.push(...inner.conflicts.map((conflict) => ({ ...conflict, path: [name, ...conflict.path] })));
    } else {
      merge.drafts[name] = my;
      if (!isSameDraft(their, original)) merge.conflicts.push({ path: [name], theirs: their });
    }
  }
  return merge;
}

/** Returns the drafts with one field replaced. @param {Drafts} drafts @param {string[]} path @param {Draft} draft @returns {Drafts} */
export function withDraft(drafts, [name, ...rest], draft) {
  return { ...drafts, [name]: rest.length ? { ...drafts[name], given: withDraft(drafts[name].given, rest, draft) } : draft };
}
