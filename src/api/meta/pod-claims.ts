/** The PersistentVolumeClaims of a pod. */
import type { Pod, Volume } from '../generated/types/core-v1.ts';

/** The claim behind a volume; undefined: there is none. That of an ephemeral volume is named after pod and volume. */
export function claimNameOf(podName: string | undefined, volume: Volume): string | undefined {
  if (volume.persistentVolumeClaim) return volume.persistentVolumeClaim.claimName;
  return volume.ephemeral ? `${podName}-${volume.name}` : undefined;
}

/** In the order of the pod's volumes; one that is mounted twice comes twice. */
export function claimNames({ metadata, spec }: Pick<Pod, 'metadata' | 'spec'>): string[] {
  const names: string[] = [];
  for (const volume of spec?.volumes ?? []) {
    const name = claimNameOf(metadata?.name, volume);
    if (name !== undefined) names.push(name);
  }
  return names;
}
