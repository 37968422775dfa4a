/** The image volume: the files of an image, as it was when the pod started. */
import { mkdir } from 'node:fs/promises';
import { isMountPoint, type Mounter } from '../mounts.ts';
import type { VolumeSource } from './source.ts';

export type MountImage = (image: string, target: string) => Promise<void>;

/** `mountImage` is undefined on a node that does not support image volumes. Preparing such a volume then fails. */
export function imageSource(mounter: Mounter, mountImage: MountImage | undefined): VolumeSource {
  return {
    handles: ({ image }) => image !== undefined,
    isWritable: () => false,
    usesPodDisk: () => false,
    outlivesPod: false,
    async prepare({ volume, place }) {
      if (!mountImage) throw new Error('images cannot be mounted as volumes on this node');
      await mkdir(place, { recursive: true });
      if (!(await isMountPoint(mounter, place))) await mountImage(volume.image?.reference ?? '', place);
    },
  };
}
