/** Finds the names of the PersistentVolumeClaims that a pod uses. */
import type { Pod, Volume } from '../generated/types/core-v1.ts';

/**
 * Returns the name of a volume's claim, if it has one. The claim of an ephemeral volume is named after the pod and the
 * volume.
 */
export function claimNameOf(podName: string | undefined, volume: Volume): string | undefined {
  if (volume.persistentVolumeClaim) return volume.persistentVolumeClaim.claimName;
  return volume.ephemeral ? `${podName}-${volume.name}` : undefined;
}

/** Returns the claim names in the order of the pod's volumes, including duplicates. */
export function claimNames({ metadata, spec }: Pick<Pod, 'metadata' | 'spec'>): string[] {
  const names: string[] = [];
  for (const volume of spec?.volumes ?? []) {
    const name = claimNameOf(metadata?.name, volume);
    if (name !== undefined) names.push(name);
  }
  return names;
}
