/**
 * The volume source for configMap, secret, downwardAPI and projected volumes. A configMap volume is stored on disk, and
 * the others in memory.
 */
import { projectsCertificates } from '../../../api/meta/pod-projections.ts';
import { publishedIn, writeAtomically } from '../atomic-writer.ts';
import { belongsInMemory, type MemoryFolder } from '../memory-folder.ts';
import { volumePayload } from '../payload.ts';
import type { Projections } from '../projections/index.ts';
import type { VolumeRequest, VolumeSource } from './source.ts';

export function filesSource(memory: MemoryFolder, projections?: Projections): VolumeSource {
  async function certificatesOf({ pod, volume, place }: VolumeRequest) {
    if (!projectsCertificates(volume)) return undefined;
    if (!projections) throw new Error(`volume "${volume.name}" projects certificates, which this node cannot provide`);
    await memory.ensureMounted();
    return projections.filesOf(pod, volume, await publishedIn(place));
  }

  return {
    handles: ({ configMap, secret, projected, downwardAPI }) =>
      (configMap ?? secret ?? projected ?? downwardAPI) !== undefined,
    isWritable: () => false,
    usesPodDisk: (volume) => !belongsInMemory(volume),
    outlivesPod: false,
    async prepare(request) {
      const { pod, volume, place, context, objects } = request;
      const payload = volumePayload(volume, context, { ...objects, certificates: await certificatesOf(request) })!;
      const isSecret = belongsInMemory(volume);
      const folder = isSecret ? await memory.behind(place, pod.metadata.uid, volume.name) : place;
      await writeAtomically(folder, payload, pod.spec.securityContext?.fsGroup);
    },
    async release(podUid) {
      await projections?.release(podUid);
      await memory.remove(podUid);
    },
  };
}
