/** Compares one layer with its blob, and restores its files. The snapshot stays, because containers may refer to it. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readFile, statfs } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { Diff } from '../../gen/containerd/services/diff/v1/diff_pb.ts';
import { type Info, Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { makeDirectory, renameDurably } from '../../lib/fs/durable-file.ts';
import { parseMounts } from '../../lib/fs/mountinfo.ts';
import { syncTree } from '../../lib/fs/sync-tree.ts';
import { treeDigest } from '../../lib/fs/tree-digest.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import type { Source } from './stored-images.ts';
import { layerDirectory, snapshotter, unless } from './unpack-image.ts';

const callTimeoutMs = 120_000;
const applyTimeoutMs = 30 * 60_000;
/** The share of the disk that a check leaves free for other writers. */
const spareShare = 0.01;

const within = (ms: number) => ({ deadline: Date.now() + ms });

export interface LayerClients {
  readonly snapshots: GrpcClient<typeof Snapshots>;
  readonly diff: GrpcClient<typeof Diff>;
}

/** The directory may be lost. containerd then names it only in its error. */
export async function directoryOf(clients: LayerClients, { name: parent }: Info): Promise<string> {
  const view = { snapshotter, key: `trimast-${randomUUID()}`, parent };
  try {
    const { mounts } = await clients.snapshots.unary(Snapshots.method.view, view, within(callTimeoutMs));
    await removeSnapshot(clients, view.key);
    return layerDirectory(mounts);
  } catch (error) {
    const lost = /failed to stat parent: stat (\/.*\/fs): no such file or directory/.exec((error as Error).message);
    if (!lost) throw error;
    return lost[1]!;
  }
}

/** Returns whether the files were restored. @throws Error if they are damaged and mounted, or the disk is full */
export async function restoreLayer(
  clients: LayerClients,
  layer: Info,
  source: Source,
  directory: string,
): Promise<boolean> {
  await requireRoom(clients, layer, directory);
  const key = `trimast-unpack-${randomUUID()}`;
  const request = { snapshotter, key, parent: layer.parent };
  const { mounts } = await clients.snapshots.unary(Snapshots.method.prepare, request, within(callTimeoutMs));
  try {
    const { mediaType, digest, size } = source.blob;
    const diff = { mediaType, digest, size: BigInt(size) };
    const { applied } = await clients.diff.unary(Diff.method.apply, { diff, mounts }, within(applyTimeoutMs));
    if (applied?.digest !== source.diffId) throw new Error(`the blob ${digest} does not have the layer's content`);
    const fresh = layerDirectory(mounts);
    const exists = existsSync(directory);
    if (exists && (await treeDigest(fresh)) === (await treeDigest(directory))) return false;
    await syncTree(fresh);
    await refuseIfMounted(directory);
    // The damaged files go with the temporary snapshot.
    if (exists) await renameDurably(directory, `${fresh}.damaged`);
    else await makeDirectory(dirname(directory));
    await renameDurably(fresh, directory);
    return true;
  } finally {
    await removeSnapshot(clients, key);
  }
}

/** Volumes and a master's log may share the disk, so an unpack that cannot finish must not fill it. */
async function requireRoom({ snapshots }: LayerClients, { name: key }: Info, directory: string): Promise<void> {
  const { size } = await snapshots.unary(Snapshots.method.usage, { snapshotter, key }, within(callTimeoutMs));
  const { bavail, blocks, bsize } = await statfs(dirname(dirname(directory)));
  const neededBytes = Number(size) + spareShare * blocks * bsize;
  if (bavail * bsize < neededBytes)
    throw new Error(`no space left on the image disk: the check needs ${Math.ceil(neededBytes / 2 ** 20)} MiB`);
}

/** A layer is the root of a bind mount, or a `lowerdir` of an overlay, where its path may be relative. */
export async function refuseIfMounted(directory: string): Promise<void> {
  const mountinfo = await readFile('/proc/self/mountinfo', 'utf8');
  const relative = `${basename(dirname(directory))}/fs`;
  const isMounted =
    mountinfo.split(/[=:,\s]/).some((path) => path === directory || path === relative) ||
    parseMounts(mountinfo).some(({ root }) => root.endsWith(`/${relative}`) && directory.endsWith(root));
  if (isMounted) throw new Error('the layer is mounted; delete the pods that use it');
}

export async function removeSnapshot({ snapshots }: LayerClients, key: string): Promise<void> {
  await snapshots
    .unary(Snapshots.method.remove, { snapshotter, key }, within(callTimeoutMs))
    .catch(unless(grpc.status.NOT_FOUND));
}
