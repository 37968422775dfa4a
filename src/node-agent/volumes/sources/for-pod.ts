/**
 * Mounts a PersistentVolume for a pod. If the pod has an `fsGroup` and the mount is writable, the group is applied
 * first, unless another pod is using the volume with a group already applied.
 */
import { mkdir, rmdir } from 'node:fs/promises';
import type { WantedPod } from '../../pod/types.ts';
import { hasOtherMounts, isMountPoint, type Mounter } from '../mounts.ts';
import { giveToGroup, groupOfVolume } from '../owner-group.ts';

export interface PodPlace {
  readonly pod: WantedPod;
  readonly place: string;
  readonly isReadOnly: boolean;
}

/** `podsRoot` contains the directories of all pods. `mount` gets an existing directory, and may be called twice. */
export async function mountForPod(
  mounter: Mounter,
  podsRoot: string,
  { pod, place, isReadOnly }: PodPlace,
  mount: (target: string) => Promise<void>,
): Promise<void> {
  const mountAt = async (target: string) => {
    await mkdir(target, { recursive: true });
    await mount(target);
  };
  const { fsGroup, fsGroupChangePolicy } = pod.spec.securityContext ?? {};
  if (fsGroup !== undefined && !isReadOnly) {
    // Uses a temporary mount point, so that an agent that exits meanwhile finds no volume at `place` and starts over.
    const beside = `${place}.group`;
    if (!(await isMountPoint(mounter, beside))) await mountAt(beside);
    // Among pods that share a volume, the first with an fsGroup decides, and later pods must not change the group.
    if ((await groupOfVolume(beside)) === undefined || !(await hasOtherMounts(mounter, beside, podsRoot)))
      await giveToGroup(beside, fsGroup, fsGroupChangePolicy === 'OnRootMismatch');
    await mounter.unmount(beside);
    await rmdir(beside);
  }
  await mountAt(place);
}
