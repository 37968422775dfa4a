/**
 * Unpacks an imported image, and syncs each layer before it is committed. Otherwise containerd would unpack the image
 * on first use and record the layers without syncing them, so a power cut could leave their files permanently empty.
 */
import { createHash, randomUUID } from 'node:crypto';
import * as grpc from '@grpc/grpc-js';
import { Content } from '../../gen/containerd/services/content/v1/content_pb.ts';
import { Diff } from '../../gen/containerd/services/diff/v1/diff_pb.ts';
import { type Mount, Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { ImageService, RuntimeService } from '../../gen/runtime/v1/api_pb.ts';
import { syncTree } from '../../lib/fs/sync-tree.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';
import type { Descriptor, ImageArchive } from './image-archive.ts';

const callTimeoutMs = 120_000;
const applyTimeoutMs = 30 * 60_000;
/** The only snapshotter that the agent unpacks for. Its mounts name a directory that the agent can sync. */
const snapshotter = 'overlayfs';

const within = (ms: number) => ({ deadline: Date.now() + ms });

/**
 * Unpacks the image `name`, which must already be visible to CRI and consist of the blobs in `archive`. If containerd
 * uses another snapshotter or cannot apply a layer, unpacking is left to the image's first use, where the pod reports
 * any error. @throws Error when another call to containerd or the sync fails
 */
export async function unpackImage(socket: string, leaseId: string, archive: ImageArchive, name: string): Promise<void> {
  const images = containerdClient(ImageService, socket);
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
    const response = await diff
      .unary(Diff.method.apply, request, within(applyTimeoutMs))
      .catch(unless(grpc.status.UNKNOWN, grpc.status.UNIMPLEMENTED, grpc.status.NOT_FOUND));
    if (response?.applied?.digest !== diffId) return false;
    await syncTree(layerDirectory(mounts));
    await snapshots
      .unary(Snapshots.method.commit, { ...active, name: chainId }, within(callTimeoutMs))
      .catch(unless(grpc.status.ALREADY_EXISTS));
    return true;
  }

  try {
    const request = { image: { image: name }, verbose: true };
    const status = await images
      .unary(ImageService.method.imageStatus, request, within(callTimeoutMs))
      .catch(unless(grpc.status.UNIMPLEMENTED));
    const diffIds: string[] = JSON.parse(status?.info.info ?? '{}').imageSpec?.rootfs?.diff_ids ?? [];
    const configDigest = status?.image?.id ?? '';
    const layers = await layersOf(archive, configDigest);
    if (diffIds.length === 0 || layers.length !== diffIds.length) return;
    const { info } = await runtime.unary(RuntimeService.method.status, { verbose: true }, within(callTimeoutMs));
    if ((JSON.parse(info.config ?? '{}').containerd?.snapshotter ?? snapshotter) !== snapshotter) return;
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
  } finally {
    for (const client of [images, runtime, snapshots, diff, content]) client.close();
  }
}

/** The snapshot name of each layer, as the OCI image specification defines it. */
function chainIds(diffIds: readonly string[]): string[] {
  const chain: string[] = [];
  for (const diffId of diffIds) {
    const below = chain.at(-1);
    chain.push(below ? `sha256:${createHash('sha256').update(`${below} ${diffId}`).digest('hex')}` : diffId);
  }
  return chain;
}

/**
 * Returns the layers of the manifest that references `configDigest`, which is the configuration of the platform that
 * CRI chose.
 */
async function layersOf(archive: ImageArchive, configDigest: string): Promise<readonly Descriptor[]> {
  const manifest = archive.blobs.find(({ gcLabels }) => Object.values(gcLabels).includes(configDigest));
  if (!manifest) return [];
  return JSON.parse(Buffer.concat(await Array.fromAsync(archive.read(manifest, 0))).toString()).layers ?? [];
}

/**
 * Returns the directory that holds a layer's files: the source of the bind mount for the first layer, and the overlay's
 * `upperdir` for the others.
 */
function layerDirectory([mount]: readonly Mount[]): string {
  const prefix = 'upperdir=';
  return mount!.options.find((option) => option.startsWith(prefix))?.slice(prefix.length) ?? mount!.source;
}

function unless(...codes: grpc.status[]): (error: unknown) => undefined {
  return (error) => {
    if (!codes.some((code) => code === grpcCode(error))) throw error;
  };
}
