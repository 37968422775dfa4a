/**
 * Checks the age of the newest backup across all masters, since each leader may have written to its own directory. It
 * also passes on the masters' warnings about their backup targets.
 */
import { backupGraceMs as graceMs } from '../../backup/health.ts';
import { type BackupTarget, firstDueMs, nextDueMs, parseBackupName, parseSchedule } from '../../backup/index.ts';
import { findingsOf } from '../findings.ts';
import type { BackupFacts, Finding, HostReport } from '../types.ts';

const { ok, warning, failure } = findingsOf('backups');
const hourMs = 3_600_000;
const maxUnscheduledAgeMs = 24 * hourMs;

export async function readBackups(
  target: BackupTarget,
  clusterId: string,
  schedule?: string,
  ignoredNames?: ReadonlySet<string>,
): Promise<BackupFacts> {
  const timesMs = (await target.list())
    .flatMap(({ name }) => parseBackupName(name) ?? [])
    .filter((backup) => backup.clusterId === clusterId && !ignoredNames?.has(backup.name))
    .map(({ takenAt }) => Date.parse(takenAt))
    // Ignores backups dated more than `graceMs` in the future, which would hide that no new ones are taken.
    .filter((takenMs) => takenMs <= Date.now() + graceMs);
  return {
    place: target.description,
    schedule,
    newestMs: timesMs.sort((a, b) => b - a)[0],
    ...(ignoredNames && { ignored: ignoredNames.size }),
  };
}

export function checkBackups(reports: readonly HostReport[]): Finding[] {
  const warnings = new Set(reports.flatMap(({ backups }) => backups?.warning ?? []));
  const remedy = 'Check a backup with "trimast backup verify FILE"';
  return [...checkAge(reports), ...[...warnings].map((text) => warning(text, remedy))];
}

function checkAge(reports: readonly HostReport[]): Finding[] {
  const all = reports.flatMap(({ name, backups, answeredAtMs }) =>
    backups ? { ...backups, name, nowMs: answeredAtMs } : [],
  );
  const [newest] = all.sort((a, b) => (b.newestMs ?? 0) - (a.newestMs ?? 0));
  if (!newest) return [];
  const { name, place, schedule, newestMs, notBefore, nowMs, ignored } = newest;
  if (newestMs === undefined && firstDueMs(notBefore, nowMs) > nowMs)
    return [ok(`the first backup in ${place} is due at ${notBefore}`)];
  const next =
    schedule === undefined
      ? 'schedule backups with "backup" in master.json'
      : 'look for "backup failed" in the leader\'s log';
  const remedy = `Run "trimast backup create" now, and ${next}`;
  if (newestMs === undefined)
    return [warning(`there is no ${ignored ? 'intact backup of this epoch' : 'backup'} in ${place}`, remedy)];
  const message = `the newest backup is ${(Math.max(0, nowMs - newestMs) / hourMs).toFixed(1)} hours old (${place}, seen from ${name})`;
  if (schedule === undefined) return [nowMs - newestMs > maxUnscheduledAgeMs ? warning(message, remedy) : ok(message)];
  const isOverdue = nowMs > nextDueMs(parseSchedule(schedule), newestMs, newestMs) + graceMs;
  return [isOverdue ? failure(`${message}, but the schedule is "${schedule}"`, remedy) : ok(message)];
}
