/** Recreates a deleted claim from its completion record, so that Helm and the claim's manifest accept it. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { formatQuantity, unitValue } from '../../api/meta/quantity.ts';
import { resources } from '../../api/types.ts';
import { claimSize } from '../../api/volume-binding/facts.ts';
import type { ClaimObjects } from '../../backup/volumes/claim-objects.ts';
import { readClaimObjects } from '../../backup/volumes/records.ts';
import type { Repository } from '../../backup/volumes/repository.ts';
import type { PlannedRestore } from '../../backup/volumes/restore-plan.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { parseKey } from '../../client/object-cache.ts';
import { printNote } from './follow.ts';
import { withRestic } from './read-cluster.ts';

/**
 * Returns the saved objects of the claims that must be recreated, by claim key. A copy under another name gets none,
 * because its labels would make it part of the original's release.
 */
export function readObjects(repository: Repository, restores: readonly PlannedRestore[]) {
  return withRestic(repository, async (options) => {
    const found = new Map<string, ClaimObjects>();
    for (const { key, claim, backup } of restores) {
      if (claim || !backup.record || key !== `${backup.namespace}/${backup.name}`) continue;
      const objects = await readClaimObjects(backup.record, options).catch(({ message }: Error) => {
        printNote(
          `Warning: ${key}: the claim's saved labels and annotations cannot be read, and are not restored: ${message}`,
        );
      });
      if (objects) found.set(key, objects);
    }
    return found;
  });
}

/** `bytes` is the capacity of the new volume. Pure. */
export function claimToCreate(
  { key, backup }: Pick<PlannedRestore, 'key' | 'backup'>,
  volumeName: string,
  bytes: number,
  saved: ClaimObjects | undefined,
): PersistentVolumeClaim {
  const { metadata, spec } = saved?.claim ?? {};
  const capacity = formatQuantity({ nanos: BigInt(bytes) * 1_000_000_000n, format: 'binarySI' });
  // Keeps the saved request unless a larger size is wanted. The capacity is that request rounded up, so requesting it
  // would make the API refuse the original manifest as shrinking the claim.
  const keepsRequest = saved !== undefined && bytes <= Math.max(backup.bytes, unitValue(claimSize(saved.claim)));
  return {
    ...{ apiVersion: 'v1', kind: 'PersistentVolumeClaim' },
    metadata: { ...parseKey(key), labels: metadata?.labels, annotations: metadata?.annotations },
    spec: {
      ...{ volumeName, accessModes: spec?.accessModes ?? [backup.accessMode], storageClassName: backup.storageClass },
      volumeMode: backup.isBlock ? 'Block' : 'Filesystem',
      resources: (keepsRequest && spec?.resources) || { requests: { storage: capacity } },
      // These fields are immutable, so they must match the manifest. A claim that names its volume is not provisioned
      // from them.
      ...{ selector: spec?.selector, dataSource: spec?.dataSource, dataSourceRef: spec?.dataSourceRef },
    },
  };
}

/**
 * Restores the volume's labels, annotations and a reclaim policy of Retain. A saved policy of Delete is not applied,
 * because this cluster's storage class may retain its volumes.
 */
export async function restoreVolumeSettings(client: HttpClient, key: string, { volume }: ClaimObjects): Promise<void> {
  if (!volume) return;
  const { spec } = await client.get<PersistentVolumeClaim>(resources.persistentVolumeClaims, parseKey(key));
  const { labels, annotations } = volume.metadata ?? {};
  const isRetained = volume.spec?.persistentVolumeReclaimPolicy === 'Retain';
  await client.patch(resources.persistentVolumes, { name: spec!.volumeName! }, 'merge', {
    metadata: { labels, annotations },
    spec: isRetained ? { persistentVolumeReclaimPolicy: 'Retain' } : {},
  });
}
