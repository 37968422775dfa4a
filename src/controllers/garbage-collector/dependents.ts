/**
 * Finds the dependents of a terminating owner. It lists a resource from the API server if its cache is not known to be
 * recent enough for the deletion.
 */
import { qualifiedResource } from '../../api/status.ts';
import type { TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { reach } from '../runtime/evidence.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import type { GraphNode, ObjectGraph } from './object-graph.ts';
import { orphanFinalizer } from './plan.ts';

const pageSize = 1_000;

export interface Dependents {
  readonly found: readonly GraphNode[];
  /**
   * Whether some dependents were listed from the API server instead of a cache. The caller must then poll, because an
   * informer might not report their next change.
   */
  readonly hasUncached: boolean;
  /** Resources that may hold further dependents but cannot be read, each with its error. */
  readonly unreadable: readonly string[];
}

export async function findDependents(client: ApiClient, graph: ObjectGraph, owner: TypedObject): Promise<Dependents> {
  const { namespace, uid = '', finalizers } = owner.metadata!;
  // Only an orphaning deletion needs proof that all dependents were found. A dependent that a foreground deletion
  // misses is merely deleted later, which does not justify listing every resource.
  const needsProof = finalizers?.includes(orphanFinalizer) === true;
  const found: GraphNode[] = [];
  const unreadable: string[] = [];
  let hasUncached = false;
  const caches = [...graph.informers];
  await Promise.all(
    caches.map(async ([resource, informer]) => {
      if (namespace !== undefined && !resource.namespaced) return;
      const state = await reach(informer, owner);
      const isCached = state === 'reached' || (state === 'unverified' && !needsProof);
      try {
        const objects = isCached ? informer.byIndex('owner', uid) : await listOwned(client, resource, namespace, uid);
        hasUncached ||= !isCached && objects.length > 0;
        for (const object of objects)
          if (namespace === undefined || object.metadata?.namespace === namespace) found.push({ resource, object });
      } catch (error) {
        unreadable.push(`${qualifiedResource(resource)} (${(error as Error).message})`);
      }
    }),
  );
  return { found, hasUncached, unreadable: unreadable.sort() };
}

async function listOwned(
  client: ApiClient,
  resource: DeletableResource,
  namespace: string | undefined,
  ownerUid: string,
): Promise<TypedObject[]> {
  const owned: TypedObject[] = [];
  let next: string | undefined;
  do {
    const page = await client.list(resource, { namespace, limit: pageSize, continue: next, lean: true });
    owned.push(...page.items.filter(({ metadata }) => metadata?.ownerReferences?.some(({ uid }) => uid === ownerUid)));
    next = page.continue;
  } while (next);
  return owned;
}
