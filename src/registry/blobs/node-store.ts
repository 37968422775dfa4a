/** What masters ask of a node that keeps blobs. Over HTTPS it is `node-client.ts`, answered by `node-server.ts`. */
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

/** Each throws a RegistryError: the node's own, or UNAVAILABLE when it does not answer. */
export interface NodeStore {
  space(node: NodeAddress): Promise<Space>;
  list(node: NodeAddress): Promise<readonly StoredBlob[]>;
  begin(node: NodeAddress, upload: string): Promise<void>;
  offset(node: NodeAddress, upload: string): Promise<number>;
  /** Returns where the next byte goes. */
  append(
    node: NodeAddress,
    upload: string,
    offset: number | undefined,
    source: AsyncIterable<Buffer>,
    signal?: AbortSignal,
  ): Promise<number>;
  cancel(node: NodeAddress, upload: string): Promise<void>;
  commit(node: NodeAddress, upload: string, digest: Digest): Promise<StoredBlob>;
  /** It has the blob, and does not remove it within the next minute. */
  pin(node: NodeAddress, digest: Digest): Promise<StoredBlob>;
  /** Fetches it from another node. */
  copy(node: NodeAddress, digest: Digest, from: NodeAddress): Promise<StoredBlob>;
  /** Resolves with the first byte. `end` is not included. */
  read(
    node: NodeAddress,
    digest: Digest,
    start: number,
    end: number,
    signal?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>>;
  /** False: it is wanted just now. */
  remove(node: NodeAddress, digest: Digest): Promise<boolean>;
}

/** Each throws as those of {@link NodeStore}, and UNSUPPORTED if the agent is of an earlier version. */
export interface NodeRecords {
  /** Resolves if the node's copy is intact. */
  verify(node: NodeAddress, digest: Digest): Promise<void>;
  markKnown(node: NodeAddress, digests: readonly Digest[]): Promise<void>;
  listManifests(node: NodeAddress): Promise<readonly StoredManifest[]>;
  putManifest(node: NodeAddress, name: string, content: string): Promise<StoredManifest>;
  readManifest(node: NodeAddress, id: string): Promise<string>;
  removeManifest(node: NodeAddress, id: string): Promise<void>;
}

/** What is needed to reconcile disks with records. */
export type DiskStore = Pick<NodeStore, 'list' | 'remove'> & Partial<NodeRecords>;

/** The node is a stock kubelet, or an agent that is configured to keep no blobs. */
export class KeepsNoImagesError extends RegistryError {}
