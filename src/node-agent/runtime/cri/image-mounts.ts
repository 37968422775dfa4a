/**
 * Mounts an image read-only on the node, for image volumes. This needs no image volume support in containerd: the agent
 * requests a view of the image's top snapshot, and containerd returns its mounts. The view is removed at once, because
 * the mount needs only the image's layers, which exist as long as the image.
 */
import { randomUUID } from 'node:crypto';
import { dirname, relative } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { type Mount, Snapshots } from '../../../gen/containerd/services/snapshots/v1/snapshots_pb.ts';
import { ImageService, RuntimeService } from '../../../gen/runtime/v1/api_pb.ts';
import { runProgram } from '../../../lib/process/run-program.ts';
import { unless } from '../../images/unpack-image.ts';
import { containerdClient, grpcCode } from '../containerd-client.ts';

const CALL_TIMEOUT_MS = 10_000;
const DEFAULT_SNAPSHOTTER = 'overlayfs';

/**
 * Mounts the image read-only at `target`.
 * @throws Error when the image is missing or cannot be mounted
 */
export type MountImage = (image: string, target: string) => Promise<void>;

export function createImageMounts(socket: string): MountImage {
  return async (image, target) => {
    const images = containerdClient(ImageService, socket);
    const runtime = containerdClient(RuntimeService, socket);
    const snapshots = containerdClient(Snapshots, socket);
    const limit = () => ({ deadline: Date.now() + CALL_TIMEOUT_MS });
    try {
      const status = await images.unary(ImageService.method.imageStatus, { image: { image }, verbose: true }, limit());
      const { chainID: parent } = JSON.parse(status.info.info ?? '{}') as { chainID?: string };
      if (parent === undefined) throw new Error(`image "${image}" is not on this node`);
      const { info } = await runtime.unary(RuntimeService.method.status, { verbose: true }, limit());
      const config = JSON.parse(info.config ?? '{}') as { containerd?: { snapshotter?: string } };
      const view = {
        snapshotter: config.containerd?.snapshotter ?? DEFAULT_SNAPSHOTTER,
        key: `trimast-${randomUUID()}`,
      };
      const { mounts } = await snapshots.unary(Snapshots.method.view, { ...view, parent }, limit()).catch((cause) => {
        if (grpcCode(cause) !== grpc.status.NOT_FOUND) throw cause;
        throw new Error(`image "${image}" is on this node but not unpacked: run a container from it first`, { cause });
      });
      try {
        for (const mount of mounts) {
          const { folder, ...near } = shortenLayers(mount);
          const env = { ...process.env, ...classicMount };
          await runProgram('mount', mountArguments(near, target), { timeoutMs: CALL_TIMEOUT_MS, cwd: folder, env });
        }
      } finally {
        // No lease holds the view, so containerd's garbage collection may have removed it already.
        await snapshots.unary(Snapshots.method.remove, view, limit()).catch(unless(grpc.status.NOT_FOUND));
      }
    } finally {
      for (const client of [images, runtime, snapshots]) client.close();
    }
  };
}

/**
 * Forces the classic mount(2) call. Newer versions of `mount` otherwise pass each option separately, limited to 255
 * bytes.
 */
const classicMount = { LIBMOUNT_FORCE_MOUNT2: 'always' };
const layersOption = 'lowerdir=';

type MountOptions = Pick<Mount, 'type' | 'source' | 'options'>;

/**
 * Makes the layer paths relative to their common directory, because all mount options together must fit in one page.
 */
export function shortenLayers({ type, source, options }: MountOptions): MountOptions & { readonly folder: string } {
  const layers = options.find((option) => option.startsWith(layersOption));
  const folders = layers?.slice(layersOption.length).split(':') ?? [];
  if (type !== 'overlay' || folders.length < 2) return { type, source, options, folder: '/' };
  let common = dirname(folders[0]!);
  while (common !== '/' && !folders.every((folder) => folder.startsWith(`${common}/`))) common = dirname(common);
  const near = `${layersOption}${folders.map((folder) => relative(common, folder)).join(':')}`;
  return { type, source, folder: common, options: options.map((option) => (option === layers ? near : option)) };
}

/**
 * Returns the arguments of `mount` for a read-only mount. `mount` itself performs the remount that makes a bind mount
 * read-only.
 */
export function mountArguments({ type, source, options }: MountOptions, target: string): string[] {
  const readOnly = options.includes('ro') ? options : [...options, 'ro'];
  return type === 'bind'
    ? ['-o', readOnly.join(','), source, target]
    : ['-t', type, '-o', readOnly.join(','), source, target];
}
