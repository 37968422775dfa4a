/** NFS volumes, inline and as PersistentVolumes. The node needs `mount.nfs` (Debian: nfs-common). */
import { mkdir } from 'node:fs/promises';
import type { NFSVolumeSource } from '../../../api/generated/types/core-v1.ts';
import type { Mounter } from '../mounts.ts';
import { isShown } from '../shown.ts';
import type { PersistentSource } from './persistent.ts';
import type { VolumeSource } from './source.ts';

export function nfsSource(mounter: Mounter): VolumeSource {
  return {
    handles: ({ nfs }) => nfs !== undefined,
    isWritable: ({ nfs }) => nfs?.readOnly !== true,
    usesPodDisk: () => false,
    outlivesPod: true,
    async prepare({ volume, place }) {
      if (!(await isShown(mounter, place))) await mountNfs(mounter, volume.nfs!, place, []);
    },
  };
}

export function persistentNfs(mounter: Mounter): PersistentSource {
  return {
    handles: ({ nfs }) => nfs !== undefined,
    async show({ name, spec, place, isDevice, isReadOnly }) {
      if (isDevice) throw new Error(`volume "${name}" cannot be used as a device: NFS provides only directories`);
      const nfs = { ...spec.nfs!, readOnly: isReadOnly || spec.nfs?.readOnly };
      await mountNfs(mounter, nfs, place, spec.mountOptions ?? []);
    },
  };
}

async function mountNfs(
  mounter: Mounter,
  { server, path, readOnly }: NFSVolumeSource,
  place: string,
  options: readonly string[],
): Promise<void> {
  await mkdir(place, { recursive: true });
  // An IPv6 address needs brackets.
  const host = server.includes(':') && !server.startsWith('[') ? `[${server}]` : server;
  await mounter.mount({
    type: 'nfs',
    source: `${host}:${path}`,
    target: place,
    options: readOnly ? [...options, 'ro'] : options,
  });
}
