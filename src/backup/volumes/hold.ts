/**
 * A backup of one directory usually holds a dump, which the claim's hook would overwrite at its next backup. So the
 * restore of such a backup turns the claim's backups off until the user has loaded the dump. Pure.
 */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { backupGroup, skipAnnotation } from '../../api/volume-backups/types.ts';
import { parseKey } from '../../client/object-cache.ts';

/** Distinguishes backups that a restore suspended from a skip annotation that the user has set. */
const heldAnnotation = `${backupGroup}/held`;

export const holdAnnotations = { [skipAnnotation]: 'true', [heldAnnotation]: 'true' } as const;

export function isHeld({ metadata }: PersistentVolumeClaim): boolean {
  return Object.entries(holdAnnotations).every(([key, value]) => metadata?.annotations?.[key] === value);
}

export function holdAdvice(key: string): string {
  const { namespace, name } = parseKey(key);
  return (
    `backups of claim ${key} are suspended, so that its hook cannot overwrite the restored directory. Load the data, then ` +
    `run "kubectl annotate pvc ${name} -n ${namespace} ${skipAnnotation}- ${heldAnnotation}-"`
  );
}
