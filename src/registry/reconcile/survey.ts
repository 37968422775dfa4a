/** Reads the nodes' disks and then the cluster's records, so that the two can be compared. */
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { StoredBlob } from '../blobs/blob-folder.ts';
import { type DiskStore, KeepsNoImagesError, type NodeAddress } from '../blobs/node-store.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { Digest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import { type ManifestCopy, parseCopy, type RegistryState } from './manifest-copy.ts';

const nodesAtOnce = 8;

export interface Disk {
  readonly node: NodeAddress;
  readonly blobs: ReadonlyMap<Digest, StoredBlob>;
  /** Copies of manifests from other epochs, by id. */
  readonly earlier: ReadonlyMap<string, ManifestCopy>;
}

export interface Survey extends RegistryState {
  readonly disks: readonly Disk[];
  /** Ready nodes that did not answer, with the reason. */
  readonly silent: ReadonlyMap<string, string>;
}

export interface SurveyOptions {
  readonly catalog: Catalog;
  readonly store: DiskStore;
  readonly nodes: () => Promise<readonly NodeAddress[]>;
}

/** Disks come first: a file that is listed has its record by then, or was pinned within the last minute. */
export async function takeSurvey({ catalog, store, nodes }: SurveyOptions): Promise<Survey> {
  const turns = new Semaphore(nodesAtOnce);
  const silent = new Map<string, string>();
  const read = (node: NodeAddress) =>
    readDisk(store, node).catch((error: Error) => {
      if (!(error instanceof KeepsNoImagesError)) silent.set(node.name, error.message);
      return [];
    });
  const disks = (await Promise.all((await nodes()).map((node) => turns.run(() => read(node))))).flat();
  return { disks, silent, ...(await readState(catalog)) };
}

/** Blobs come first: an image that arrives later has renewed its holds on them, so that removing them fails. */
export async function readState(catalog: Catalog): Promise<RegistryState> {
  return { blobs: await catalog.blobs(), images: await catalog.allImages(), tags: await catalog.allTags() };
}

/** For `catch`: the agent is of a version that lacks the route. */
export function ifUnsupported(error: unknown): undefined {
  if (!(error instanceof RegistryError && error.code === 'UNSUPPORTED')) throw error;
}

async function readDisk(store: DiskStore, node: NodeAddress): Promise<Disk[]> {
  const blobs = new Map((await store.list(node)).map((blob) => [blob.digest, blob]));
  const earlier = new Map<string, ManifestCopy>();
  for (const { id, isCurrent } of (await store.listManifests?.(node).catch(ifUnsupported)) ?? []) {
    const copy = isCurrent ? undefined : parseCopy((await store.readManifest?.(node, id)) ?? '');
    if (copy) earlier.set(id, copy);
  }
  return [{ node, blobs, earlier }];
}
