/**
 * Resolves a name that a user types (`deploy`, `Pod`, `deployments.apps`) to a resource, using aggregated discovery.
 */
import type { GroupVersionResource } from '../api/types.ts';

const accept =
  'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList,application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList';

export interface DiscoveredResource extends GroupVersionResource {
  readonly kind: string;
  readonly singular: string;
  readonly shortNames: readonly string[];
  readonly categories: readonly string[];
  readonly namespaced: boolean;
  readonly verbs: readonly string[];
  readonly subresources: readonly string[];
}

/** The fields of `apidiscovery.k8s.io/v2` that this file reads. */
interface GroupDiscoveryList {
  items?: {
    metadata?: { name?: string };
    versions?: {
      version: string;
      resources?: {
        resource: string;
        responseKind?: { kind?: string };
        singularResource?: string;
        shortNames?: string[];
        categories?: string[];
        scope?: string;
        verbs?: string[];
        subresources?: { subresource: string }[];
      }[];
    }[];
  }[];
}

/** Returns the resources in the server's order of preference, with each group's preferred version first. */
export function parseDiscovery(list: GroupDiscoveryList): DiscoveredResource[] {
  return (list.items ?? []).flatMap((group) =>
    (group.versions ?? []).flatMap(({ version, resources = [] }) =>
      resources.map((resource) => ({
        group: group.metadata?.name ?? '',
        version,
        resource: resource.resource,
        kind: resource.responseKind?.kind ?? '',
        singular: resource.singularResource ?? '',
        shortNames: resource.shortNames ?? [],
        categories: resource.categories ?? [],
        namespaced: resource.scope === 'Namespaced',
        verbs: resource.verbs ?? [],
        subresources: (resource.subresources ?? []).map(({ subresource }) => subresource),
      })),
    ),
  );
}

/**
 * Fetches the resources that the server serves. `get` is a function, such as `HttpClient.raw`, that fetches a path with
 * the given Accept header.
 */
export async function discover(get: (path: string, accept: string) => Promise<string>): Promise<DiscoveredResource[]> {
  const [core, groups] = await Promise.all([get('/api', accept), get('/apis', accept)]);
  return [core, groups].flatMap((text) => parseDiscovery(JSON.parse(text) as GroupDiscoveryList));
}

/**
 * Finds a resource by plural, singular, short name or kind, ignoring case. `.group` or `.version.group` may follow
 * (`deployments.v1.apps`). A full name wins over a short name, and an earlier group over a later one.
 */
export function findResource(all: readonly DiscoveredResource[], typed: string): DiscoveredResource | undefined {
  const [name = '', ...rest] = typed.toLowerCase().split('.');
  const suffix = rest.join('.');
  const inGroup = ({ group, version }: DiscoveredResource) =>
    suffix === '' || group === suffix || `${version}.${group}` === suffix;
  const candidates = all.filter(inGroup);
  return (
    candidates.find((one) => [one.resource, one.singular, one.kind.toLowerCase()].includes(name)) ??
    candidates.find((one) => one.shortNames.includes(name))
  );
}

/** Finds a resource by the apiVersion and kind of a manifest. */
export function findKind(
  all: readonly DiscoveredResource[],
  apiVersion: string,
  kind: string,
): DiscoveredResource | undefined {
  const slash = apiVersion.indexOf('/');
  const group = slash < 0 ? '' : apiVersion.slice(0, slash);
  const version = apiVersion.slice(slash + 1);
  return all.find((one) => one.group === group && one.version === version && one.kind === kind);
}
