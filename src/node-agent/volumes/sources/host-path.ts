/** The hostPath volume: a file or directory of the host, checked or created according to its type. */
import { mkdir, open, stat } from 'node:fs/promises';
import type { HostPathVolumeSource } from '../../../api/generated/types/core-v1.ts';
import { showLink } from '../show-link.ts';
import type { PersistentSource } from './persistent.ts';
import type { VolumeSource } from './source.ts';

/** Maps a host path in a manifest to the real path on this node. */
export type OnNode = (path: string) => string;

export function hostPathSource(onNode: OnNode): VolumeSource {
  return {
    handles: ({ hostPath }) => hostPath !== undefined,
    isWritable: () => true,
    usesPodDisk: () => false,
    outlivesPod: true,
    async prepare({ volume, place }) {
      await showLink(await prepareHostPath(volume.hostPath!, onNode), place);
    },
  };
}

export function persistentHostPath(onNode: OnNode): PersistentSource {
  return {
    handles: ({ hostPath }) => hostPath !== undefined,
    async show({ name, spec, place, isDevice }) {
      if (isDevice)
        throw new Error(`volume "${name}" cannot be used as a device: its source is "hostPath"; use "local" instead`);
      if (spec.mountOptions?.length) throw new Error('Mount options are not supported for this volume type');
      await showLink(await prepareHostPath(spec.hostPath!, onNode), place);
    },
  };
}

/**
 * Creates the path if its type requires that, and returns its real location on the node. @throws Error when the path
 * does not match the type.
 */
export async function prepareHostPath(source: HostPathVolumeSource, onNode: OnNode): Promise<string> {
  const path = onNode(source.path);
  const type = source.type ?? '';
  if (type === 'DirectoryOrCreate') await mkdir(path, { recursive: true, mode: 0o755 });
  if (type === 'FileOrCreate') {
    const file = await open(path, 'a', 0o644);
    await file.close();
  }
  // Without a type nothing is checked, but a missing path is created as a directory, as container runtimes do.
  if (type === '') {
    if (!(await stat(path).catch(() => undefined))) await mkdir(path, { recursive: true, mode: 0o755 });
    return path;
  }
  const found = await stat(path).catch(() => undefined);
  const fits =
    found &&
    ((type.startsWith('Directory') && found.isDirectory()) ||
      (type.startsWith('File') && found.isFile()) ||
      (type === 'Socket' && found.isSocket()) ||
      (type === 'CharDevice' && found.isCharacterDevice()) ||
      (type === 'BlockDevice' && found.isBlockDevice()));
  if (!fits) throw new Error(`hostPath type check failed: ${source.path} is not a ${type}`);
  return path;
}
