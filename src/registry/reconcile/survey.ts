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
  /** The manifest copies from other epochs, by ID. */
  readonly earlier: ReadonlyMap<string, ManifestCopy>;
}

export interface Survey extends RegistryState {
  readonly disks: readonly Disk[];
  /**
   * The ready nodes whose disks could not be read, each with the reason. Nodes that seem to store no images are left
   * out.
   */
  readonly silent: ReadonlyMap<string, string>;
}

export interface SurveyOptions {
  readonly catalog: Catalog;
  readonly store: DiskStore;
  readonly nodes: () => Promise<readonly NodeAddress[]>;
}

/**
 * Reads the disks before the records, so that a file from a push in progress either has its record by then or is still
 * pinned.
 */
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

/**
 * Reads the blobs before the images. An image pushed later renews its holds on its blobs, which makes their removal
 * fail.
 */
export async function readState(catalog: Catalog): Promise<RegistryState> {
  return { blobs: await catalog.blobs(), images: await catalog.allImages(), tags: await catalog.allTags() };
}

/** A `catch` handler that ignores the error of an older agent that lacks the route. */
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
