/** The infos, teams and names of the site's hosts, to choose from in a form. */
import { optionalItems } from "../base/loading.js";

/**
 * Returns the values in use, by the name of their field in a condition. Only the first 1,000 hosts are read.
 * @returns {Promise<Map<string, string[]>>}
 */
export async function valuesInUse() {
  const [hosts, teams] = await Promise.all([optionalItems("/api/v1/entities", { type: "component" }), optionalItems("/api/v1/teams")]);
  /** @type {Map<string, Set<string>>} */
  const found = new Map([["team", new Set(teams.map((team) => team.id))]]);
  for (const { name, team, owner, tags, infos = {} } of hosts) {
    const facts = [
      ...Object.entries({ component: name, team, owner, tags }),
      ...Object.entries(infos).map(([key, value]) => [`infos.${key}`, value]),
    ];
    for (const [field, value] of facts) {
      const values = found.get(field) ?? new Set();
      for (const each of [value ?? []].flat()) values.add(String(each));
      found.set(field, values);
    }
  }
  return new Map([...found].map(([field, values]) => [field, [...values].sort()]));
}
