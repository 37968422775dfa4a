/** Builds the advice about backups in messages about a lost volume. Pure. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { VolumeBackup, VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { isInRepository } from '../../backup/volumes/ownership.ts';
import { keyOf } from '../../client/object-cache.ts';

/** Returns the claim's last successful backup. The VolumeBackup of an earlier claim of the same name does not count. */
export function lastBackupOf(claim: PersistentVolumeClaim, backups: readonly VolumeBackup[] = []) {
  const own = backups.find(
    (one) => keyOf(one) === keyOf(claim) && one.metadata?.ownerReferences?.[0]?.uid === claim.metadata?.uid,
  );
  const { snapshot, lastSuccessAt } = own?.status ?? {};
  return snapshot && lastSuccessAt ? { id: snapshot.slice(0, 8), takenAt: lastSuccessAt } : undefined;
}

/**
 * Says how to restore the claim. If no backup is recorded, it suggests listing the repository, which may hold backups
 * although they are turned off.
 */
export function backupAdvice(
  claim: PersistentVolumeClaim,
  backups?: readonly VolumeBackup[],
  policy?: VolumeBackupPolicy,
): string {
  const { namespace, name } = claim.metadata!;
  const backup = lastBackupOf(claim, backups);
  const restore = `"trimast volume backup restore ${name} -n ${namespace}"`;
  if (backup && policy && !backups?.some((one) => keyOf(one) === keyOf(claim) && isInRepository(one, policy)))
    return (
      `The last backup of claim ${keyOf(claim)} (${backup.id}, taken ${backup.takenAt}) is not in ${policy.spec.to}. ` +
      `${restore} restores another backup if there is one; add --from PLACE to read an earlier repository.`
    );
  return backup
    ? `Claim ${keyOf(claim)} has backup ${backup.id}, taken ${backup.takenAt}: ${restore} restores it.`
    : `No backup of claim ${keyOf(claim)} is recorded. If "trimast volume backup list -n ${namespace}" shows one, ${restore} restores it.`;
}
