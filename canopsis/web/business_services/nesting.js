/** Arranges a list of business services as a tree. */

/** @typedef {Record<string, any>} Service */

/**
 * Returns each business service once, below the first one that contains it. A branch is sorted by its most urgent part.
 * @param {Service[]} services the most urgent first @returns {{service: Service, depth: number}[]}
 */
export function arrangeAsTree(services) {
  /** @type {Map<string, Service>} */
  const parents = new Map();
  /** @type {(service: Service | undefined) => Service[]} */
  const withAncestors = (service) => (service ? [service, ...withAncestors(parents.get(service.id))] : []);
  for (const service of services) {
    const ancestorIds = withAncestors(service).map(({ id }) => id);
    for (const { business_service: childId } of service.unusable ? [] : (service.members ?? [])) {
      // Two concurrent edits can store a cycle.
      if (childId && !parents.has(childId) && !ancestorIds.includes(childId)) parents.set(childId, service);
    }
  }

  const sorted = [...new Set(services.flatMap(withAncestors))];
  /** @type {(parent: Service | undefined, depth: number) => {service: Service, depth: number}[]} */
  const rowsBelow = (parent, depth) =>
    sorted.filter(({ id }) => parents.get(id) === parent).flatMap((service) => [{ service, depth }, ...rowsBelow(service, depth + 1)]);
  return rowsBelow(undefined, 0);
}
