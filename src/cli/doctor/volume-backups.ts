import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { backupResources, type VolumeBackup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { HttpClient } from '../../client/http-client.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import { checkVolumeBackups } from '../../doctor/checks/volume-backups.ts';
import { findingsOf } from '../../doctor/findings.ts';
import type { Finding } from '../../doctor/types.ts';

const timeoutMs = 8_000;

/** Returns the findings about volume backups. It reads from one master's replica, so it needs no leader. */
export async function examineVolumeBackups(access: ClusterAccess): Promise<Finding[]> {
  const client = new HttpClient(access);
  try {
    const options = { resourceVersion: '0', signal: AbortSignal.timeout(timeoutMs) };
    const [policy] = (await client.list<VolumeBackupPolicy>(backupResources.policies, options)).items;
    const backups = policy ? (await client.list<VolumeBackup>(backupResources.backups, options)).items : [];
    const claims =
      policy && (await client.list<PersistentVolumeClaim>(resources.persistentVolumeClaims, options)).items;
    return checkVolumeBackups({ policy, backups, claims }, Date.now());
  } catch (error) {
    // Masters of earlier versions do not serve the volume backup resources.
    if (isReason(error, 'NotFound')) return [];
    const message = `volume backups could not be checked: ${(error as Error).message}`;
    return [findingsOf('backups').warning(message, 'Run "trimast doctor" again when the API answers')];
  } finally {
    client.close();
  }
}
