/** Storage for hollow pods. It writes nothing, but still requires the objects that the volumes refer to. */
import { volumePayload } from './payload.ts';
import type { PodStorage } from './pod-storage.ts';
import { boundVolume } from './sources/claim.ts';

export function createNoStorage(): PodStorage {
  return {
    async prepare(pod, context, objects) {
      for (const volume of pod.spec.volumes ?? []) {
        volumePayload(volume, context, { ...objects, token: () => '' });
        if (volume.persistentVolumeClaim ?? volume.ephemeral) boundVolume(pod, volume, objects);
      }
    },
    written: async () => undefined,
    volumeFile: async () => undefined,
    localVolume: () => undefined,
    claims: () => [],
    driverState: async () => undefined,
    ownFiles: () => [],
    mounts: async () => [],
    devices: async () => [],
    terminationMessage: async () => '',
    logDirectory: ({ namespace, name, uid }) => `/var/log/pods/${namespace}_${name}_${uid}`,
    hasVolumes: async () => true,
    removeVolumes: async () => undefined,
    removeRun: async () => undefined,
    remove: async () => undefined,
    list: async () => [],
  };
}
