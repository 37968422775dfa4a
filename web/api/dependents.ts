/** Counts the objects that are deleted together with an object. */
import { getJson } from './call.ts';
import { type Kind, kinds, pathOf } from './kinds.ts';
import type { KubernetesObject } from './object.ts';
import { reach } from './persist.ts';
import { findRights, mayList } from './rights.ts';
import type { Metadata } from './table.ts';

export interface Amount {
  readonly kind: Kind;
  readonly count: number;
  /** Whether `count` is a lower bound, because the list was truncated. */
  readonly isLeast: boolean;
}

interface MetadataList {
  readonly metadata: { readonly remainingItemCount?: number; readonly continue?: string };
  readonly items: readonly { readonly metadata: Metadata }[];
}

const accept = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';
/** The most objects per kind whose owners are checked. */
const maxOwned = 5_000;
/** These kinds are not counted, because they expire or disappear with the object that they describe. */
const ignored = new Set(['events', 'events.events.k8s.io', 'pods.metrics.k8s.io']);

/**
 * Counts the dependents that this user may list. For a cluster-scoped object, only the contents of a Namespace and the
 * custom resources of a CRD are found.
 *
 * @throws Failure if listing a kind fails
 */
export async function findDependents(kind: Kind, object: KubernetesObject): Promise<Amount[]> {
  const { name, namespace = '', uid = '' } = object.metadata;
  if (kind.id === 'namespaces') return countContents(name);
  if (kind.id === 'customresourcedefinitions.apiextensions.k8s.io') {
    const custom = kinds.value.find(({ id }) => id === name);
    return custom && mayList(custom, '') ? countAll([custom], '') : [];
  }
  const namespaced = listed(namespace);
  if (namespace === '') return [];
  const lists = await Promise.all(namespaced.map((one) => list(one, namespace, maxOwned)));
  const owned = ownedBy(
    uid,
    lists.map((found) => found.items.map(({ metadata }) => metadata)),
  );
  return namespaced.flatMap((one, index) => {
    const count = owned[index]!;
    return count > 0 ? [{ kind: one, count, isLeast: Boolean(lists[index]!.metadata.continue) }] : [];
  });
}

async function countContents(namespace: string): Promise<Amount[]> {
  await findRights(namespace);
  return countAll(listed(namespace), namespace);
}

const listed = (namespace: string) =>
  kinds.value.filter((kind) => kind.namespaced && !ignored.has(kind.id) && mayList(kind, namespace));

async function countAll(counted: readonly Kind[], namespace: string): Promise<Amount[]> {
  const lists = await Promise.all(counted.map((kind) => list(kind, namespace, 1)));
  return lists.flatMap((found, index) => {
    const count = found.items.length + (found.metadata.remainingItemCount ?? 0);
    return count > 0 ? [{ kind: counted[index]!, count, isLeast: false }] : [];
  });
}

const list = (kind: Kind, namespace: string, limit: number) =>
  reach(() => getJson<MetadataList>(`${pathOf(kind, namespace)}?limit=${limit}`, { accept }));

/**
 * Counts the objects in each list that `uid` owns, directly or indirectly. An object with another surviving owner is
 * not counted.
 */
export function ownedBy(uid: string, lists: readonly (readonly Metadata[])[]): number[] {
  const going = new Set([uid]);
  for (let before = 0; before < going.size; ) {
    before = going.size;
    for (const { uid: own = '', ownerReferences = [] } of lists.flat())
      if (ownerReferences.length > 0 && ownerReferences.every((owner) => going.has(owner.uid))) going.add(own);
  }
  going.delete(uid);
  return lists.map((list) => list.filter((one) => going.has(one.uid ?? '')).length);
}
