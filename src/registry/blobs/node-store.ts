/**
 * The interface through which masters use a node's blobs. `node-client.ts` and `node-server.ts` implement it over
 * HTTPS.
 */
import type { Digest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import type { Space, StoredBlob } from './blob-folder.ts';
import type { StoredManifest } from './epoch-files.ts';

/** Where a node's agent listens. */
export interface NodeAddress {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/**
 * The blob operations on one node. A failed call usually throws a RegistryError: the node's own, or UNAVAILABLE if the
 * node does not respond.
 */
export interface NodeStore {
  space(node: NodeAddress): Promise<Space>;
  list(node: NodeAddress): Promise<readonly StoredBlob[]>;
  begin(node: NodeAddress, upload: string): Promise<void>;
  offset(node: NodeAddress, upload: string): Promise<number>;
  /** Returns the offset of the next byte. */
  append(
    node: NodeAddress,
    upload: string,
    offset: number | undefined,
    source: AsyncIterable<Buffer>,
    signal?: AbortSignal,
  ): Promise<number>;
  cancel(node: NodeAddress, upload: string): Promise<void>;
  commit(node: NodeAddress, upload: string, digest: Digest): Promise<StoredBlob>;
  /** Confirms that the node has the blob, and protects it from removal for a minute. */
  pin(node: NodeAddress, digest: Digest): Promise<StoredBlob>;
  /** Makes `node` fetch the blob from another node. */
  copy(node: NodeAddress, digest: Digest, from: NodeAddress): Promise<StoredBlob>;
  /** Resolves when the first byte arrives. `end` is exclusive. */
  read(
    node: NodeAddress,
    digest: Digest,
    start: number,
    end: number,
    signal?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>>;
  /** Returns false, and keeps the blob, if it was pinned or stored within the last minute. */
  remove(node: NodeAddress, digest: Digest): Promise<boolean>;
}

/**
 * The operations on a node's epoch files, and the verification of a blob. Methods throw like those of
 * {@link NodeStore}, and UNSUPPORTED if the agent is too old to support them.
 */
export interface NodeRecords {
  /** Resolves if the node's copy is intact. */
  verify(node: NodeAddress, digest: Digest): Promise<void>;
  markKnown(node: NodeAddress, digests: readonly Digest[]): Promise<void>;
  listManifests(node: NodeAddress): Promise<readonly StoredManifest[]>;
  putManifest(node: NodeAddress, name: string, content: string): Promise<StoredManifest>;
  readManifest(node: NodeAddress, id: string): Promise<string>;
  removeManifest(node: NodeAddress, id: string): Promise<void>;
}

/** The node operations needed to reconcile disks with records. */
export type DiskStore = Pick<NodeStore, 'list' | 'remove'> & Partial<NodeRecords>;

/**
 * The node responded with a 404 that did not come from the blob API. Usually it is a stock kubelet, or an agent that is
 * configured to keep no blobs.
 */
export class KeepsNoImagesError extends RegistryError {}
