/** Starts volume leases and CSI drivers. */

import { join } from 'node:path';
import { CsiVolumes } from '../volumes/csi/index.ts';
import { KubeletFolder } from '../volumes/kubelet-folder.ts';
import { VolumeLeases } from '../volumes/lease/volume-leases.ts';
import { createMounter } from '../volumes/mounts.ts';
import { detectSeLinux } from '../volumes/selinux/host.ts';
import type { StartContext } from './context.ts';
import type { NodeResources } from './resources.ts';

export interface NodeVolumes {
  readonly kubelet: KubeletFolder;
  readonly mounter: ReturnType<typeof createMounter>;
  readonly volumeLeases: VolumeLeases;
  readonly seLinux: Awaited<ReturnType<typeof detectSeLinux>>;
  readonly drivers: CsiVolumes;
}

export async function startVolumes(context: StartContext, { cgroups }: NodeResources): Promise<NodeVolumes> {
  const { paths, whenStarted, clock, logger } = context;
  const { nodeName } = context.config;
  const kubelet = new KubeletFolder(paths.kubelet);
  const mounter = createMounter();
  const volumeLeases = new VolumeLeases({
    folder: paths.volumeLease,
    cgroupOf: (pod) => cgroups.folderOf(pod),
    mountsOf: (podUid) => [join(paths.pods, podUid), join(kubelet.pods, podUid)],
    clock,
    logger,
  });
  const seLinux = await detectSeLinux();
  const drivers = new CsiVolumes({
    seLinux,
    nodeName,
    folder: kubelet,
    mounter,
    cluster: () => whenStarted,
    onVolumesInUse: async (names) => (await whenStarted).reportVolumesInUse(names),
    onDue: (podUid) => context.agent()?.refreshVolumes(podUid),
    onProblem: (podUid, reason, message) => context.agent()?.recordPodEvent(podUid, 'Warning', reason, message),
    lease: volumeLeases,
    clock,
    logger,
  });
  await drivers.start();
  return { kubelet, mounter, volumeLeases, seLinux, drivers };
}
