import type { DeletableResource } from './deletable-resource.ts';

/**
 * Returns the resource for an object reference. Only the group of `apiVersion` is used.
 *
 * @throws Error with the Kubernetes wording if the kind is not served
 */
export function resourceOfKind(
  served: readonly DeletableResource[],
  apiVersion: string | undefined,
  kind: string,
): DeletableResource {
  const group = apiVersion?.includes('/') ? apiVersion.slice(0, apiVersion.indexOf('/')) : '';
  const found = served.find((one) => one.kind === kind && one.group === group);
  if (!found) throw new Error(`no matches for kind "${kind}" in group "${group}"`);
  return found;
}
