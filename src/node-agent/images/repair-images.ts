/**
 * Repairs what a power cut has left of a pull. containerd trusts its records, so it would fail every later pull of a
 * lost blob, and run containers from a layer with empty files. Nothing is changed without proof:
 *
 * - A layer is unpacked again from its blob, and its files are replaced if the digests of the two trees differ.
 * - A layer whose directory or blob file is lost is removed, so that the next pull fetches it. The blob was written
 *   first, so the layer's files did not reach the disk either.
 * - The record of a blob whose file is lost is deleted. This comes last, because it is the proof for the layers.
 */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { timestampMs } from '@bufbuild/protobuf/wkt';
import * as grpc from '@grpc/grpc-js';
import { Content } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Diff } from '../../gen/containerd/services/diff/v1/diff_pb.ts';
import { type Info, Kind, Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { renameDurably } from '../../lib/fs/durable-file.ts';
import { syncTree } from '../../lib/fs/sync-tree.ts';
import { treeDigest } from '../../lib/fs/tree-digest.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';
import type { Descriptor } from './image-archive.ts';
import { underLease } from './lease.ts';
import { forgetBlob, isFileLost } from './lost-blobs.ts';
import { chainIds, layerDirectory, snapshotter, unless } from './unpack-image.ts';

const callTimeoutMs = 120_000;
const applyTimeoutMs = 30 * 60_000;
/** containerd puts this label on each image manifest. */
const configLabel = 'containerd.io/gc.ref.content.config';
/** The names of the snapshots into which containerd and the agent unpack, and of the agent's views. */
const temporarySnapshot = /^(extract|trimast)-/;

const within = (ms: number) => ({ deadline: Date.now() + ms });

interface Clients {
  readonly content: GrpcClient<typeof Content>;
  readonly snapshots: GrpcClient<typeof Snapshots>;
  readonly diff: GrpcClient<typeof Diff>;
}

/** A blob from which a layer can be unpacked. */
interface Source {
  readonly chainId: string;
  readonly diffId: string;
  readonly blob: Descriptor;
}

/**
 * Checks all blobs, and the layers that were committed since `sinceMs`. No container may run meanwhile. A layer that
 * cannot be repaired is logged and left, so that it does not keep other images from use.
 * @throws Error when containerd does not respond
 */
export function repairImages(socket: string, sinceMs: number, logger: Logger): Promise<void> {
  return underLease(socket, async (leaseId) => {
    const clients = {
      content: containerdClient(Content, socket, { leaseId }),
      snapshots: containerdClient(Snapshots, socket, { leaseId }),
      diff: containerdClient(Diff, socket, { leaseId }),
    };
    try {
      await repair(clients, sinceMs, logger);
    } finally {
      for (const client of Object.values(clients)) client.close();
    }
  });
}

async function repair(clients: Clients, sinceMs: number, logger: Logger): Promise<void> {
  const { content, snapshots } = clients;
  const logFailure = (subject: object) => (err: unknown) => {
    if (grpcCode(err) === grpc.status.UNAVAILABLE) throw err;
    logger.error({ err, ...subject }, 'cannot check or repair an image after a power cut; remove it if its pods fail');
  };
  const blobs = await listed(content.serverStream(Content.method.list, {}, within(callTimeoutMs)));
  const [stored, lost] = [new Set<string>(), new Set<string>()];
  for (const { digest } of blobs)
    await isFileLost(content, digest).then((isLost) => (isLost ? lost : stored).add(digest), logFailure({ digest }));
  const sources: Source[] = [];
  for (const { digest, labels } of blobs)
    if (stored.has(digest) && stored.has(labels[configLabel] ?? ''))
      await sourcesOf(content, digest).then((found) => sources.push(...found), logFailure({ digest }));

  // containerd rejects the request if it does not have this snapshotter.
  const all = await listed(snapshots.serverStream(Snapshots.method.list, { snapshotter }, within(callTimeoutMs))).catch(
    unless(grpc.status.INVALID_ARGUMENT),
  );
  const removed = new Set<string>();

  async function repairLayer(layer: Info): Promise<void> {
    const own = sources.filter(({ chainId }) => chainId === layer.name);
    const source = own.find(({ blob }) => stored.has(blob.digest));
    const directory = await directoryOf(clients, layer);
    if (directory === undefined || (!source && own.some(({ blob }) => lost.has(blob.digest)))) {
      for (const key of withDescendants(layer, all!).filter((name) => !removed.has(name))) {
        await removeSnapshot(clients, key);
        removed.add(key);
      }
      logger.warn({ layer: layer.name }, 'removed an image layer that was lost in a power cut');
    } else if (!source) {
      throw new Error('containerd does not have the blob of this layer');
    } else if (await replaceIfDifferent(clients, layer, source, directory)) {
      logger.warn({ layer: layer.name }, 'restored the files of an image layer that was damaged in a power cut');
    }
  }

  // A layer is committed after its parent, on which it is unpacked.
  const committedMs = ({ createdAt }: Info) => timestampMs(createdAt!);
  const recent = (all ?? []).filter((one) => one.kind === Kind.COMMITTED && committedMs(one) >= sinceMs);
  for (const layer of recent.sort((a, b) => committedMs(a) - committedMs(b)))
    if (!removed.has(layer.name)) await repairLayer(layer).catch(logFailure({ layer: layer.name }));
  for (const digest of lost) {
    logger.warn({ digest }, 'deleting the record of an image blob that was lost in a power cut');
    await forgetBlob(content, digest).catch(logFailure({ digest }));
  }
}

async function listed<Item>(pages: AsyncIterable<{ info: Item[] }>): Promise<Item[]> {
  return (await Array.fromAsync(pages)).flatMap(({ info }) => info);
}

async function sourcesOf(content: Clients['content'], manifestDigest: string): Promise<Source[]> {
  const readJson = async (digest: string) => {
    const parts = await Array.fromAsync(content.serverStream(Content.method.read, { digest }, within(callTimeoutMs)));
    return JSON.parse(Buffer.concat(parts.map(({ data }) => data)).toString());
  };
  const { config, layers = [] }: { config: Descriptor; layers?: Descriptor[] } = await readJson(manifestDigest);
  const diffIds: string[] = (await readJson(config.digest)).rootfs?.diff_ids ?? [];
  if (diffIds.length !== layers.length) return [];
  return chainIds(diffIds).map((chainId, at) => ({ chainId, diffId: diffIds[at]!, blob: layers[at]! }));
}

/** Returns undefined if the layer's directory is lost. */
async function directoryOf(clients: Clients, { name: parent }: Info): Promise<string | undefined> {
  const key = `trimast-${randomUUID()}`;
  const view = await clients.snapshots
    .unary(Snapshots.method.view, { snapshotter, key, parent }, within(callTimeoutMs))
    .catch((error: Error) => {
      if (!/failed to stat parent: .*no such file or directory/.test(error.message)) throw error;
      return undefined;
    });
  if (!view) return undefined;
  await removeSnapshot(clients, key);
  const directory = layerDirectory(view.mounts);
  return existsSync(directory) ? directory : undefined;
}

async function replaceIfDifferent(clients: Clients, layer: Info, source: Source, directory: string): Promise<boolean> {
  const key = `trimast-unpack-${randomUUID()}`;
  const request = { snapshotter, key, parent: layer.parent };
  const { mounts } = await clients.snapshots.unary(Snapshots.method.prepare, request, within(callTimeoutMs));
  try {
    const { mediaType, digest, size } = source.blob;
    const diff = { mediaType, digest, size: BigInt(size) };
    const { applied } = await clients.diff.unary(Diff.method.apply, { diff, mounts }, within(applyTimeoutMs));
    if (applied?.digest !== source.diffId) throw new Error(`the blob ${digest} does not have the layer's content`);
    const fresh = layerDirectory(mounts);
    if ((await treeDigest(fresh)) === (await treeDigest(directory))) return false;
    await syncTree(fresh);
    // The snapshot itself must stay, because stopped containers may refer to it. The damaged files go with the
    // temporary snapshot.
    await renameDurably(directory, `${fresh}.damaged`);
    await renameDurably(fresh, directory);
    return true;
  } finally {
    await removeSnapshot(clients, key);
  }
}

/** Returns the names, children first. @throws Error if a container has files on top of the layer */
function withDescendants(snapshot: Info, all: readonly Info[]): string[] {
  const { name, kind } = snapshot;
  if (kind !== Kind.COMMITTED && !temporarySnapshot.test(name))
    throw new Error(`the layer is lost, but the container ${name} uses it`);
  return [...all.filter(({ parent }) => parent === name).flatMap((child) => withDescendants(child, all)), name];
}

async function removeSnapshot({ snapshots }: Clients, key: string): Promise<void> {
  await snapshots
    .unary(Snapshots.method.remove, { snapshotter, key }, within(callTimeoutMs))
    .catch(unless(grpc.status.NOT_FOUND));
}
