/**
 * Objects of any kind by a part of their name, for the palette. Only keys are read, in slices between which everything else goes on, and only those of
 * kinds and namespaces that the user may list.
 */
import type { ResourceDefinition } from '../../api/definition.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import type { Store } from '../../store/types.ts';
import { collectionRange } from '../keys.ts';
import type { ResourceApi } from '../resource-api.ts';
import type { RequestContext } from '../types.ts';

/** Of one kind, so that a thousand pods do not hide their Deployment. */
const maxOfKind = 20;
const maxFound = 30;
const pageKeys = 1_000;
/** Of all kinds together. */
const maxRead = 500_000;
/** Of who may list only in single ones. */
const maxNamespaces = 100;
/** Nobody looks for them by name. */
const left = new Set(['events', 'leases', 'endpoints', 'endpointslices', 'controllerrevisions']);

export interface FoundObject {
  /** `deployments.apps`, `pods`. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export interface Finding {
  /** Those whose names begin with the text come first. */
  readonly objects: readonly FoundObject[];
  /** False: there may be others. */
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
    for (const namespace of await placesOf(api, context, definition)) {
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
  // The order of kinds stays.
  found.sort((a, b) => rank(a) - rank(b));
  return { objects: found.slice(0, maxFound), complete: complete && found.length <= maxFound };
}

/** Each kind once, in one of its versions; what people work with before what belongs to it. */
function searched(definitions: readonly ResourceDefinition[]): ResourceDefinition[] {
  const byKind = new Map<string, ResourceDefinition>();
  for (const definition of definitions) {
    const { group, resource, verbs, stored } = definition;
    const key = `${group}/${resource}`;
    if (verbs.includes('list') && !stored && !left.has(resource) && !byKind.has(key)) byKind.set(key, definition);
  }
  return [...byKind.values()].sort((a, b) => lateness(a) - lateness(b));
}

/** What people name themselves, what is made from that, and what mostly comes with the cluster. */
function lateness({ group, resource }: ResourceDefinition): number {
  if (resource === 'pods' || resource === 'replicasets') return 1;
  return group.endsWith('.k8s.io') && group !== 'networking.k8s.io' ? 2 : 0;
}

/** `undefined`: everywhere. */
async function placesOf(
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
