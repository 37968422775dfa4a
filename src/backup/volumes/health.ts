/** Failed and stale volume backups, for `trimast status` and for metrics. */
import { isStale, type VolumeBackup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { MetricsRegistry } from '../../lib/metrics/registry.ts';

export interface BackupObjects {
  readonly policy: VolumeBackupPolicy | undefined;
  readonly backups: readonly VolumeBackup[];
}

export interface VolumeBackupHealth {
  readonly to: string;
  readonly schedule: string;
  readonly claims: number;
  /** Claims that have at least one backup. */
  readonly backedUp: number;
  readonly problems: readonly string[];
}

/** Undefined: volume backups are off. Pure. */
export function healthOf({ policy, backups }: BackupObjects, nowMs: number): VolumeBackupHealth | undefined {
  if (!policy || policy.spec.suspend) return undefined;
  const problems = backups.flatMap((backup) => {
    const { problem, lastSuccessAt = 'never' } = backup.status ?? {};
    const stale = isStale(backup, nowMs) ? [`is stale (last success: ${lastSuccessAt})`] : [];
    const faults = [...stale, ...(problem === undefined ? [] : [`failed: ${problem}`])];
    return faults.length === 0 ? [] : [`backup of claim ${keyOf(backup)} ${faults.join(' and ')}`];
  });
  if (policy.status?.problem) problems.unshift(`volume backup repository: ${policy.status.problem}`);
  const backedUp = backups.filter(({ status }) => status?.lastSuccessAt).length;
  return { to: policy.spec.to, schedule: policy.spec.schedule, claims: backups.length, backedUp, problems };
}

export function addBackupMetrics(metrics: MetricsRegistry, read: () => BackupObjects, nowMs: () => number): void {
  const labels = ['namespace', 'persistentvolumeclaim'];
  const perClaim = (name: string, help: string, value: (backup: VolumeBackup) => number) =>
    metrics.sampled({ name: `trimast_volume_backup_${name}`, help, type: 'gauge', labels }, () =>
      read().backups.map((backup) => [[backup.metadata!.namespace!, backup.metadata!.name!], value(backup)] as const),
    );
  perClaim('failed', 'Whether the last backup of the claim failed.', ({ status }) => (status?.problem ? 1 : 0));
  perClaim('stale', 'Whether the backup of the claim is overdue.', (backup) => (isStale(backup, nowMs()) ? 1 : 0));
  perClaim(
    'last_success_timestamp_seconds',
    'When the last successful backup of the claim began; 0 if there is none.',
    ({ status }) => (Date.parse(status?.lastSuccessAt ?? '') || 0) / 1000,
  );
  const help = 'Whether the repository could not be opened or maintained.';
  metrics.sampled({ name: 'trimast_volume_backup_repository_failed', help, type: 'gauge' }, () => {
    const { policy } = read();
    return policy && !policy.spec.suspend ? [[[], policy.status?.problem ? 1 : 0]] : [];
  });
}
