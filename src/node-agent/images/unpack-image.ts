/**
 * Unpacks an imported image, and syncs each layer before it is committed. Otherwise containerd would unpack the image
 * on first use and record the layers without syncing them, so a power cut could leave their files permanently empty.
 */
import { createHash, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import * as grpc from '@grpc/grpc-js';
import { Content } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Diff } from '../../gen/containerd/services/diff/v1/diff_pb.ts';
import { type Mount, Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { syncDirectory } from '../../lib/fs/durable-file.ts';
import { syncTree } from '../../lib/fs/sync-tree.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';
import type { Descriptor, ImageArchive } from './image-archive.ts';

const callTimeoutMs = 120_000;
const applyTimeoutMs = 30 * 60_000;
/** The only snapshotter that the agent unpacks for. Its mounts name a directory that the agent can sync. */
export const snapshotter = 'overlayfs';

/** containerd reports these with the same code as a layer type that it cannot apply. */
const diskFailure = /no space left on device|disk quota exceeded|input\/output error|read-only file system/;

const maxJsonBytes = 8 * 2 ** 20;
const imageConfigType = /\.(container\.image|image\.config)\.v1\+json$/;
const hostArchitecture = process.arch === 'x64' ? 'amd64' : process.arch;
/** The architecture that containerd runs if an image has none that matches the host's. */
const fallbackArchitecture = { amd64: '386', arm64: 'arm' }[hostArchitecture as string];

interface Manifest {
  readonly manifests: readonly Descriptor[];
  readonly config: Descriptor;
  readonly layers: readonly Descriptor[];
}

interface ImageConfig {
  readonly os: string;
  readonly architecture: string;
  readonly rootfs: { readonly diff_ids?: readonly string[] };
}

interface RootFileSystem {
  readonly configDigest: string;
  readonly layers: readonly Descriptor[];
  /** The digests of the uncompressed layers. */
  readonly diffIds: readonly string[];
}

const within = (ms: number) => ({ deadline: Date.now() + ms });

/**
 * Unpacks the image `target` for this host's platform. The blobs of `archive` must already be stored, and are synced
 * too. If containerd uses another snapshotter or cannot apply a layer, unpacking is left to the image's first use,
 * where the pod reports any error. @throws Error when the disk, the sync or another call to containerd fails
 */
export async function unpackImage(
  socket: string,
  leaseId: string,
  archive: ImageArchive,
  target: Descriptor,
): Promise<void> {
  const runtime = containerdClient(RuntimeService, socket);
  const snapshots = containerdClient(Snapshots, socket, { leaseId });
  const diff = containerdClient(Diff, socket, { leaseId });
  const content = containerdClient(Content, socket, { leaseId });

  async function unpackLayer(layer: Descriptor, diffId: string, parent: string, chainId: string): Promise<boolean> {
    const present = await snapshots
      .unary(Snapshots.method.stat, { snapshotter, key: chainId }, within(callTimeoutMs))
      .catch(unless(grpc.status.NOT_FOUND));
    if (present) return true;
    // Only the lease references this uncommitted snapshot, so it is garbage-collected when the import ends.
    const active = { snapshotter, key: `trimast-unpack-${randomUUID()}` };
    const { mounts } = await snapshots.unary(Snapshots.method.prepare, { ...active, parent }, within(callTimeoutMs));
    const request = { diff: { mediaType: layer.mediaType, digest: layer.digest, size: BigInt(layer.size) }, mounts };
    const response = await diff.unary(Diff.method.apply, request, within(applyTimeoutMs)).catch((error: Error) => {
      if (diskFailure.test(error.message)) throw error;
      return unless(grpc.status.UNKNOWN, grpc.status.UNIMPLEMENTED, grpc.status.NOT_FOUND)(error);
    });
    if (response?.applied?.digest !== diffId) return false;
    await syncTree(layerDirectory(mounts));
    await snapshots
      .unary(Snapshots.method.commit, { ...active, name: chainId }, within(callTimeoutMs))
      .catch(unless(grpc.status.ALREADY_EXISTS));
    return true;
  }

  async function unpack({ configDigest, layers, diffIds }: RootFileSystem): Promise<void> {
    const chain = chainIds(diffIds);
    for (const [at, layer] of layers.entries())
      if (!(await unpackLayer(layer, diffIds[at]!, chain[at - 1] ?? '', chain[at]!))) return;
    const label = `containerd.io/gc.ref.snapshot.${snapshotter}`;
    await content.unary(
      Content.method.update,
      {
        info: { digest: configDigest, labels: { [label]: chain.at(-1)! } },
        updateMask: { paths: [`labels.${label}`] },
      },
      within(callTimeoutMs),
    );
  }

  try {
    const status = await runtime
      .unary(RuntimeService.method.status, { verbose: true }, within(callTimeoutMs))
      .catch(unless(grpc.status.UNIMPLEMENTED));
    if (!status) return;
    const { containerd, containerdRootDir } = JSON.parse(status.info.config ?? '{}');
    // containerd does not sync the names of the blobs that it has stored.
    const blobs = `${containerdRootDir}/io.containerd.content.v1.content/blobs/sha256`;
    if (containerdRootDir && existsSync(blobs)) await syncDirectory(blobs);
    if ((containerd?.snapshotter ?? snapshotter) !== snapshotter) return;
    let roots = await rootFileSystemsOf(archive, target, hostArchitecture);
    if (roots.length === 0 && fallbackArchitecture)
      roots = await rootFileSystemsOf(archive, target, fallbackArchitecture);
    for (const root of roots) await unpack(root);
  } finally {
    for (const client of [runtime, snapshots, diff, content]) client.close();
  }
}

/** The snapshot name of each layer, as the OCI image specification defines it. */
export function chainIds(diffIds: readonly string[]): string[] {
  const chain: string[] = [];
  for (const diffId of diffIds) {
    const below = chain.at(-1);
    chain.push(below ? `sha256:${createHash('sha256').update(`${below} ${diffId}`).digest('hex')}` : diffId);
  }
  return chain;
}

/** Returns the root file systems below a manifest or an index that are in the archive and fit `wanted`. */
async function rootFileSystemsOf(archive: ImageArchive, target: Descriptor, wanted: string): Promise<RootFileSystem[]> {
  if (!/manifest|index/.test(target.mediaType)) return [];
  const { manifests, config, layers = [] } = await readJson<Manifest>(archive, target);
  if (manifests) return (await Promise.all(manifests.map((child) => rootFileSystemsOf(archive, child, wanted)))).flat();
  if (!config || !imageConfigType.test(config.mediaType)) return [];
  const { os, architecture, rootfs } = await readJson<ImageConfig>(archive, config);
  const diffIds = rootfs?.diff_ids ?? [];
  const fits = (os || 'linux') === 'linux' && (architecture || hostArchitecture) === wanted;
  return fits && diffIds.length > 0 && diffIds.length === layers.length
    ? [{ configDigest: config.digest, layers, diffIds }]
    : [];
}

/** Returns an empty object for a blob that is not in the archive, such as the manifest of another platform. */
async function readJson<T>(archive: ImageArchive, { digest }: Descriptor): Promise<Partial<T>> {
  const blob = archive.blobs.find(({ descriptor }) => descriptor.digest === digest);
  if (!blob || blob.descriptor.size > maxJsonBytes) return {};
  return JSON.parse(Buffer.concat(await Array.fromAsync(archive.read(blob, 0))).toString());
}

/**
 * Returns the directory that holds the files of a snapshot's top layer: the source of the bind mount for the first
 * layer, and for the others the overlay's `upperdir`, or in a view its first `lowerdir`.
 */
export function layerDirectory([mount]: readonly Mount[]): string {
  const optionValue = (prefix: string) =>
    mount!.options.find((option) => option.startsWith(prefix))?.slice(prefix.length);
  return optionValue('upperdir=') ?? optionValue('lowerdir=')?.split(':')[0] ?? mount!.source;
}

export function unless(...codes: grpc.status[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.some((code) => code === grpcCode(error))) throw error;
  };
}
