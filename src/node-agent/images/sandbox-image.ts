/** No registry has the sandbox image, so the agent builds and imports it again when it was removed or damaged. */
import { randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { Snapshots } from '../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { ImageService } from '../../gen/runtime/v1/api_pb.ts';
import { containerdClient, grpcCode } from '../runtime/containerd-client.ts';
import { buildPauseImage, PAUSE_IMAGE } from './build-image.ts';
import { importImage } from './import-image.ts';
import type { TarEntry } from './tar-writer.ts';

const callTimeoutMs = 10_000;
const elfMagic = Buffer.from('\x7fELF');

/** `present` means that no damage could be shown. */
export type SandboxImageState = 'present' | 'missing' | 'damaged';

/** Builds the sandbox image and imports it. @throws Error when that fails */
export function restoreSandboxImage(socket: string): Promise<void> {
  return buildAndImport(socket, []);
}

/**
 * Moves the sandbox image's name to a new image with a different layer. containerd would reuse the damaged files for an
 * identical layer, and they cannot be removed while a stopped sandbox refers to them.
 * @throws Error when the build or the import fails
 */
export function replaceSandboxImage(socket: string): Promise<void> {
  return buildAndImport(socket, [{ kind: 'file', name: 'build-id', data: Buffer.from(randomUUID()) }]);
}

/**
 * The image is damaged if its unpacked program is empty or zero-filled, as after a power cut soon after unpacking.
 * @throws Error when containerd does not respond
 */
export async function inspectSandboxImage(socket: string): Promise<SandboxImageState> {
  const images = containerdClient(ImageService, socket);
  const snapshots = containerdClient(Snapshots, socket);
  const limit = () => ({ deadline: Date.now() + callTimeoutMs });
  try {
    const request = { image: { image: PAUSE_IMAGE }, verbose: true };
    const { image, info } = await images.unary(ImageService.method.imageStatus, request, limit());
    if (!image) return 'missing';
    const { chainID: parent } = JSON.parse(info.info ?? '{}') as { chainID?: string };
    if (parent === undefined) return 'present';
    const view = { snapshotter: 'overlayfs', key: `trimast-${randomUUID()}` };
    const { mounts } = await snapshots.unary(Snapshots.method.view, { ...view, parent }, limit());
    // The view of a single layer is a bind mount of the layer's own directory, which outlives the view.
    await snapshots.unary(Snapshots.method.remove, view, limit()).catch(unlessNotFound);
    if (mounts[0]?.type !== 'bind') return 'present';
    return (await isDamagedProgram(join(mounts[0].source, 'pause'))) ? 'damaged' : 'present';
  } catch (error) {
    // An image that is not unpacked has no snapshot.
    unlessNotFound(error);
    return 'present';
  } finally {
    images.close();
    snapshots.close();
  }
}

/** Whether the file does not begin like an ELF program. A file that cannot be read is no proof of damage. */
export async function isDamagedProgram(path: string): Promise<boolean> {
  const content = await readFile(path).catch(() => undefined);
  return content !== undefined && !content.subarray(0, elfMagic.length).equals(elfMagic);
}

function unlessNotFound(error: unknown): void {
  if (grpcCode(error) !== grpc.status.NOT_FOUND) throw error;
}

async function buildAndImport(socket: string, moreFiles: readonly TarEntry[]): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'trimast-pause-'));
  try {
    await importImage(socket, await buildPauseImage(directory, undefined, moreFiles));
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
