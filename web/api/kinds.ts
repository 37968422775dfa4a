/** The kinds that the server serves, including custom resources, from its discovery documents. */
import { signal } from '@preact/signals';
import { getJson } from './call.ts';

export interface Kind {
  /** The qualified resource name, as kubectl and the dashboard's URLs use it: `deployments.apps`, `pods`. */
  readonly id: string;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly kind: string;
  readonly namespaced: boolean;
  readonly shortNames: readonly string[];
  /** The subresource names, such as `scale` and `status`. */
  readonly subresources: readonly string[];
}

export interface Discovery {
  readonly items?: readonly {
    readonly metadata?: { readonly name?: string };
    readonly versions?: readonly {
      readonly version: string;
      readonly resources?: readonly {
        readonly resource: string;
        readonly responseKind?: { readonly kind?: string };
        readonly scope?: string;
        readonly verbs?: readonly string[];
        readonly shortNames?: readonly string[];
        readonly subresources?: readonly { readonly subresource: string }[];
      }[];
    }[];
  }[];
}

export const discoveryPaths = ['/api', '/apis'];
export const discoveryAccept = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

export const kinds = signal<readonly Kind[]>([]);

/** @throws Failure */
export async function findKinds(): Promise<void> {
  const ask = (path: string) => getJson<Discovery>(path, { accept: discoveryAccept });
  learnKinds(await Promise.all(discoveryPaths.map(ask)));
}

export function learnKinds(documents: readonly Discovery[]): void {
  kinds.value = documents.flatMap(readDiscovery);
}

/** Returns the kinds that can be listed, each in the most preferred version that serves it. */
export function readDiscovery({ items = [] }: Discovery): Kind[] {
  const found = new Map<string, Kind>();
  for (const { metadata, versions = [] } of items) {
    const group = metadata?.name ?? '';
    for (const { version, resources = [] } of versions) {
      for (const { resource, responseKind, scope, verbs = [], shortNames = [], ...rest } of resources) {
        const id = group ? `${resource}.${group}` : resource;
        if (found.has(id) || !verbs.includes('list')) continue;
        const kind = responseKind?.kind ?? resource;
        const subresources = (rest.subresources ?? []).map(({ subresource }) => subresource);
        const namespaced = scope === 'Namespaced';
        found.set(id, { id, group, version, resource, kind, namespaced, shortNames, subresources });
      }
    }
  }
  return [...found.values()];
}

export function kindById(id: string): Kind | undefined {
  return kinds.value.find((kind) => kind.id === id);
}

/** Finds the kind of an object reference, such as `apps/v1` and `Deployment`. */
export function kindByName(apiVersion: string, name: string): Kind | undefined {
  const group = apiVersion.includes('/') ? apiVersion.split('/')[0] : '';
  return kinds.value.find((kind) => kind.group === group && kind.kind === name);
}

/** Returns the API path of the collection, or of one object in it. */
export function pathOf({ group, version, resource, namespaced }: Kind, namespace = '', name = ''): string {
  const root = group ? `/apis/${group}/${version}` : `/api/${version}`;
  const scope = namespaced && namespace ? `/namespaces/${encodeURIComponent(namespace)}` : '';
  return `${root}${scope}/${resource}${name && `/${encodeURIComponent(name)}`}`;
}
