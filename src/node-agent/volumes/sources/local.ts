/**
 * Local PersistentVolumes: a directory, a raw block device, or a device with a file system. An empty device is
 * formatted if it is to be mounted writable.
 */
import { stat } from 'node:fs/promises';
import { formatIfEmpty } from '../format.ts';
import type { Mounter } from '../mounts.ts';
import { showLink } from '../show-link.ts';
import { mountForPod } from './for-pod.ts';
import type { PersistentSource } from './persistent.ts';

export const DEFAULT_FILE_SYSTEM = 'ext4';

/** `podsRoot` contains the directories of all pods. */
export function persistentLocal(mounter: Mounter, podsRoot: string): PersistentSource {
  return {
    handles: ({ local }) => local !== undefined,
    async show(request) {
      const { name, spec, place, isDevice, isReadOnly } = request;
      const { path, fsType = DEFAULT_FILE_SYSTEM } = spec.local!;
      const found = await stat(path).catch(() => undefined);
      if (!found) throw new Error(`path "${path}" of volume "${name}" does not exist on this node`);
      if (isDevice) {
        if (!found.isBlockDevice()) throw new Error(`path "${path}" of volume "${name}" is not a block device`);
        await showLink(path, place);
        return;
      }
      const isFolder = found.isDirectory();
      if (!isFolder && !found.isBlockDevice())
        throw new Error(`path "${path}" of volume "${name}" is neither a directory nor a block device`);
      if (!isFolder && !isReadOnly) await formatIfEmpty(path, fsType);
      const type = isFolder ? 'bind' : fsType;
      await mountForPod(mounter, podsRoot, request, (target) =>
        mounter.mount({ type, source: path, target, options: spec.mountOptions ?? [] }),
      );
    },
  };
}
