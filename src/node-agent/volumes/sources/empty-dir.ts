/** A folder that is empty when the pod begins and goes with it: on the node's disk, or in memory. */
import { chmod, chown, mkdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { EmptyDirVolumeSource } from '../../../api/generated/types/core-v1.ts';
import { podLimitsOf } from '../../cgroups/cgroup-plan.ts';
import { bytes } from '../../pod/qos.ts';
import { isMountPoint, type Mounter } from '../mounts.ts';
import { removeTree } from '../remove-tree.ts';
import { showLink } from '../show-link.ts';
import type { VolumeSource } from './source.ts';

/** `directoryOf`: where those on disk lie, with a link at their place. One that already lies at its place stays there. */
export function emptyDirSource(mounter: Mounter, directoryOf?: (podUid: string) => string): VolumeSource {
  return {
    handles: ({ emptyDir }) => emptyDir !== undefined,
    isWritable: () => true,
    usesPodDisk: ({ emptyDir }) => emptyDir?.medium !== 'Memory',
    outlivesPod: false,
    async prepare({ pod, volume, place }) {
      const source = volume.emptyDir!;
      const isNew = !(await stat(place).catch(() => undefined));
      const isLinked = isNew && directoryOf !== undefined && source.medium !== 'Memory';
      const path = isLinked ? join(directoryOf(pod.metadata.uid), volume.name) : place;
      await mkdir(path, { recursive: true });
      if (source.medium === 'Memory' && !(await isMountPoint(mounter, place)))
        await mounter.tmpfs(place, memoryOptions(source, podLimitsOf(pod, 0).memoryBytes));
      // Later changes of mode are the pod's own business.
      if (!isNew) return;
      const group = pod.spec.securityContext?.fsGroup;
      if (group !== undefined) await chown(path, 0, group);
      await chmod(path, group === undefined ? 0o777 : 0o2777);
      if (isLinked) await showLink(path, place);
    },
    async release(podUid) {
      if (!directoryOf) return;
      // A privileged container may have mounted something there.
      for (const target of await mounter.below(directoryOf(podUid))) await mounter.unmount(target);
      await removeTree(directoryOf(podUid));
    },
  };
}

/** `podBytes`: the pod's memory limit, 0 without one; what lies in memory counts towards it. */
function memoryOptions({ sizeLimit }: EmptyDirVolumeSource, podBytes: number): string {
  const limits = [sizeLimit === undefined ? 0 : bytes(sizeLimit), podBytes].filter((limit) => limit > 0);
  return ['mode=0777', ...(limits.length === 0 ? [] : [`size=${Math.min(...limits)}`])].join(',');
}
