/**
 * Lists the data that would be lost with a node, according to the API: volumes, snapshots and the last copies of image
 * layers.
 */
import type { Node, PersistentVolume } from '../api/generated/types/core-v1.ts';
import type { CSINode } from '../api/generated/types/storage-v1.ts';
import {
  cacheNamespace,
  cachePrefix,
  type Image,
  type ImageBlob,
  registryResources,
  unrecordedLayersAnnotation,
} from '../api/image-registry/types.ts';
import { isReason } from '../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { homeOf, isAnswering } from '../api/volume-binding/home.ts';
import { orphansOf } from '../api/volume-binding/inventory.ts';
import { snapshotNodeLabel, snapshotResources } from '../api/volume-snapshots/types.ts';
import type { ApiClient } from './types.ts';

/** The descriptions of each node's data, by node name. Includes nodes whose Node object is gone. */
export type NodeData = ReadonlyMap<string, readonly string[]>;

/**
 * Describes a volume or a snapshot. Commands that read a host's disks instead of the API also call this, so that the
 * wording is the same.
 */
export function describeDatum(
  kind: 'volume' | 'snapshot',
  name: string | undefined,
  claim?: { readonly namespace?: string | undefined; readonly name?: string | undefined },
): string {
  return `${kind} ${name}${claim ? ` of claim ${claim.namespace}/${claim.name}` : ''}`;
}

export function describeLayers(count: number): string {
  return `image layers of the cluster's registry (${count})`;
}

/**
 * Returns the data of each node. An image layer with several copies is attributed to exactly one of the nodes that
 * store it, preferably the first ready one in `nodes`, so that all the others can be removed at the same time.
 *
 * @throws ApiError if a list fails other than with NotFound, because an unknown result must not count as empty
 */
export async function readNodeData(client: Pick<ApiClient, 'list'>, nodes: readonly Node[]): Promise<NodeData> {
  const list = <T extends TypedObject>(resource: GroupVersionResource): Promise<readonly T[]> =>
    client.list<T>(resource).then(
      ({ items }) => items,
      // NotFound means that the cluster does not serve this custom resource, so there are no objects.
      (error: unknown) => (isReason(error, 'NotFound') ? [] : Promise.reject(error)),
    );
  const data = new Map<string, string[]>();
  const add = (node: string | undefined, what: string) => {
    if (node === undefined) return;
    if (!data.has(node)) data.set(node, []);
    data.get(node)!.push(what);
  };
  for (const volume of await list<PersistentVolume>(resources.persistentVolumes)) {
    const { claimRef: claim, csi } = volume.spec ?? {};
    // Counts only claimed volumes and CSI volumes. An unclaimed local disk is assumed to hold no data.
    if (claim || csi) add(homeOf(volume, nodes)?.node, describeDatum('volume', volume.metadata?.name, claim));
  }
  // After a restore, volumes that are newer than the backup have no PersistentVolume.
  for (const node of await list<CSINode>(resources.csiNodes))
    for (const { name, claim } of orphansOf(node))
      add(node.metadata?.name, `orphaned ${describeDatum('volume', name, claim)}`);
  for (const { metadata } of await list(snapshotResources.contents))
    add(metadata?.labels?.[snapshotNodeLabel], describeDatum('snapshot', metadata?.name));
  const isCached = cachedLayers(await list<TypedObject & Image>(registryResources.images));
  const ranks = new Map(
    nodes.map((node, index) => [node.metadata?.name, index + (isAnswering(node) ? 0 : nodes.length)]),
  );
  const rankOf = (name: string) => ranks.get(name) ?? 2 * nodes.length;
  const blobs = (await list<TypedObject & ImageBlob>(registryResources.blobs)).filter((blob) => !isCached(blob));
  const byKeeper = Map.groupBy(blobs, ({ spec }) => spec.nodes.toSorted((a, b) => rankOf(a) - rankOf(b))[0]);
  for (const [node, layers] of byKeeper) add(node, describeLayers(layers.length));
  for (const { metadata } of nodes) {
    const layers = Number(metadata?.annotations?.[unrecordedLayersAnnotation]);
    if (layers > 0) add(metadata?.name, `unrecorded ${describeLayers(layers)}`);
  }
  return data;
}

/**
 * Returns a test for the layers that only the pull-through cache uses. They can be fetched again, so they do not count
 * as data.
 */
function cachedLayers(images: readonly Image[]): (blob: ImageBlob) => boolean {
  const candidates = images.filter(({ metadata }) => metadata?.namespace === cacheNamespace);
  const digestsOf = (inCache: boolean) =>
    new Set(
      candidates.flatMap(({ spec }) => (spec.repository.startsWith(cachePrefix) === inCache ? (spec.blobs ?? []) : [])),
    );
  const digests = digestsOf(true).difference(digestsOf(false));
  return ({ metadata, spec }) => metadata?.namespace === cacheNamespace && digests.has(spec.digest);
}
