/** Mounts a PersistentVolume at the place of a pod, once it belongs to the pod's `fsGroup`. */
import { mkdir, rmdir } from 'node:fs/promises';
import type { WantedPod } from '../../pod/types.ts';
import { hasOtherMounts, isMountPoint, type Mounter } from '../mounts.ts';
import { giveToGroup, groupOfVolume } from '../owner-group.ts';

export interface PodPlace {
  readonly pod: WantedPod;
  readonly place: string;
  readonly isReadOnly: boolean;
}

/** `podsRoot`: below it are the places of all pods. `mount` is for a folder that is there, and may be asked twice. */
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
    // Beside its place: an agent that ends meanwhile finds no volume there, and begins anew.
    const beside = `${place}.group`;
    if (!(await isMountPoint(mounter, beside))) await mountAt(beside);
    // Of pods that share a volume the first one with a group decides: others must not take it away.
    if ((await groupOfVolume(beside)) === undefined || !(await hasOtherMounts(mounter, beside, podsRoot)))
      await giveToGroup(beside, fsGroup, fsGroupChangePolicy === 'OnRootMismatch');
    await mounter.unmount(beside);
    await rmdir(beside);
  }
  await mountAt(place);
}
