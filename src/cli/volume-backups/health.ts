/** The lines of `trimast status` about volume backups. */

import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { backupResources, type VolumeBackup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { healthOf, type VolumeBackupHealth } from '../../backup/volumes/health.ts';
import { holdAdvice, isHeld } from '../../backup/volumes/hold.ts';
import { HttpClient } from '../../client/http-client.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReachedCluster } from '../reach/index.ts';

const timeoutMs = 3_000;
const maxPrintedProblems = 20;

/** Returns undefined if there is nothing to report, as when volume backups are off, or if the API cannot be read. */
export async function readBackupHealth(reached: ReachedCluster): Promise<VolumeBackupHealth | undefined> {
  let client: HttpClient | undefined;
  try {
    client = new HttpClient(await reached.api());
    const options = { resourceVersion: '0', signal: AbortSignal.timeout(timeoutMs) };
    const [policy] = (await client.list<VolumeBackupPolicy>(backupResources.policies, options)).items;
    const backups = policy ? (await client.list<VolumeBackup>(backupResources.backups, options)).items : [];
    const health = healthOf({ policy, backups }, Date.now());
    if (!health) return undefined;
    // Lists the claims whose backups a restore has suspended. They have no VolumeBackup, so `health` lacks them.
    const held = await client.list<PersistentVolumeClaim>(resources.persistentVolumeClaims, options).then(
      ({ items }) => items.filter(isHeld).map((claim) => holdAdvice(keyOf(claim))),
      ({ message }: Error) => [`claims whose backups are on hold after a restore could not be listed: ${message}`],
    );
    return { ...health, problems: [...health.problems, ...held] };
  } catch {
    // Read errors are not shown: the masters' rows already explain an unresponsive API, and older masters lack these
    // kinds.
    return undefined;
  } finally {
    client?.close();
  }
}

export function renderBackupHealth(health: VolumeBackupHealth | undefined): string {
  if (!health) return '';
  const { to, schedule, claims, backedUp, problems, checkedAt = 'never', verifiedAt = 'never' } = health;
  const more = problems.length - maxPrintedProblems;
  return [
    `\nvolume backups: ${backedUp} of ${claims} claims have a backup in ${to} (schedule: ${schedule})`,
    `last good check: ${checkedAt}, last good trial restore: ${verifiedAt}`,
    ...problems.slice(0, maxPrintedProblems),
    ...(more > 0 ? [`and ${more} more: see "kubectl get volumebackups -A"`] : []),
    ...(health.notes ?? []),
    '',
  ].join('\n');
}
