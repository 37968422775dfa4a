/**
 * Finds objects of any kind by part of their name, for the dashboard's command palette. It reads only keys, yields to
 * the event loop regularly, and searches only the kinds and namespaces that the user may list.
 */
import type { ResourceDefinition } from '../../api/definition.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import type { Store } from '../../store/types.ts';
import { collectionRange } from '../keys.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { RequestContext } from '../types.ts';

/** The limit per kind, so that a thousand pods do not hide their Deployment. */
const maxOfKind = 20;
const maxFound = 30;
const pageKeys = 1_000;
/** The limit on keys read, across all kinds. */
const maxRead = 500_000;
/** The limit on namespaces searched for a user who cannot list cluster-wide. */
const maxNamespaces = 100;
/** The resources that are excluded from the search, because users do not look for them by name. */
const left = new Set(['events', 'leases', 'endpoints', 'endpointslices', 'controllerrevisions']);

export interface FoundObject {
  /** The resource with its group, such as `deployments.apps` or `pods`. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface Finding {
  /** Objects whose names start with the text come first. */
  readonly objects: readonly FoundObject[];
  /**
   * False if the search stopped early or the results were truncated. Namespaces beyond `maxNamespaces` are skipped
   * without affecting it.
   */
  readonly complete: boolean;
}

export interface FinderOptions {
  readonly store: Pick<Store, 'range'>;
  readonly api: Pick<ResourceApi, 'registry' | 'policy' | 'authorize'>;
}

export async function findObjects(
  { store, api }: FinderOptions,
  context: RequestContext,
  text: string,
): Promise<Finding> {
  const wanted = text.trim().toLowerCase();
  if (wanted === '') return { objects: [], complete: true };
  const found: FoundObject[] = [];
  const slices = new Slices();
  let read = 0;
  let complete = true;
  for (const definition of searched(api.registry.definitions)) {
    const kind = definition.group === '' ? definition.resource : `${definition.resource}.${definition.group}`;
    let ofKind = 0;
    for (const namespace of await listableNamespaces(api, context, definition)) {
      const { key: start, end } = collectionRange(definition, namespace);
      for (let key = start; ; ) {
        if (context.signal?.aborted || read >= maxRead || ofKind >= maxOfKind) {
          complete = false;
          break;
        }
        const { items, more } = store.range({ key, end, keysOnly: true, limit: pageKeys, uncounted: true });
        read += items.length;
        for (const item of items) {
          const path = Buffer.from(item.key, 'latin1').toString().split('/');
          const name = path.at(-1)!;
          if (!name.toLowerCase().includes(wanted)) continue;
          if (ofKind >= maxOfKind) {
            complete = false;
            break;
          }
          ofKind++;
          found.push({ kind, namespace: definition.namespaced ? path.at(-2)! : '', name });
        }
        if (slices.due) await slices.next();
        if (!more) break;
        key = `${items.at(-1)!.key}\0`;
      }
    }
  }
  const rank = ({ name }: FoundObject) => (name === wanted ? 0 : name.toLowerCase().startsWith(wanted) ? 1 : 2);
  // The sort is stable, so it preserves the order of kinds.
  found.sort((a, b) => rank(a) - rank(b));
  return { objects: found.slice(0, maxFound), complete: complete && found.length <= maxFound };
}

/** Returns one version of each searchable kind, sorted by `kindRank`. */
function searched(definitions: readonly ResourceDefinition[]): ResourceDefinition[] {
  const byKind = new Map<string, ResourceDefinition>();
  for (const definition of definitions) {
    const { group, resource, verbs, stored } = definition;
    const key = `${group}/${resource}`;
    if (verbs.includes('list') && !stored && !left.has(resource) && !byKind.has(key)) byKind.set(key, definition);
  }
  return [...byKind.values()].sort((a, b) => kindRank(a) - kindRank(b));
}

/**
 * Ranks a kind for the search order, lowest first: 1 for pods and ReplicaSets, whose names are usually generated, 2 for
 * the `*.k8s.io` groups other than networking, whose objects are mostly built in, and 0 for all other kinds.
 */
function kindRank({ group, resource }: ResourceDefinition): number {
  if (resource === 'pods' || resource === 'replicasets') return 1;
  return group.endsWith('.k8s.io') && group !== 'networking.k8s.io' ? 2 : 0;
}

/**
 * Returns `[undefined]` if the user may list the kind cluster-wide. Otherwise, returns the namespaces in which the user
 * may list it, among the first `maxNamespaces` in which the user has a RoleBinding.
 */
async function listableNamespaces(
  api: FinderOptions['api'],
  context: RequestContext,
  definition: ResourceDefinition,
): Promise<readonly (string | undefined)[]> {
  const may = (namespace?: string) =>
    api.authorize(context, { resource: definition, namespace }, 'list').then(
      () => true,
      () => false,
    );
  if (await may()) return [undefined];
  if (!definition.namespaced) return [];
  const own = api.policy.namespacesOf(context.user).slice(0, maxNamespaces);
  const allowed = await Promise.all(own.map(may));
  return own.filter((_, index) => allowed[index]);
}
