/**
 * Reports failed, stale and suspended volume backups. It also warns if the S3 keys given to nodes can access the state
 * backups. Pure.
 */
import { sharedKeysAnnotation, sharedKeysRemedy } from '../../api/volume-backups/shared-keys.ts';
import { type BackupObjects, healthOf } from '../../backup/volumes/health.ts';
import { holdAdvice, isHeld } from '../../backup/volumes/hold.ts';
import { withoutHookOutput } from '../../backup/volumes/hooks.ts';
import { findingsOf } from '../findings.ts';
import type { Finding } from '../types.ts';

const { ok, warning } = findingsOf('backups');
const maxProblems = 20;
const remedy =
  'Fix the cause, then run "trimast volume backup create -A". "kubectl get volumebackups -A" shows the status of each claim';

/** Problems with volume backups are only warnings, so they do not affect the exit code of `doctor`. */
export function checkVolumeBackups(objects: BackupObjects, nowMs: number): Finding[] {
  const health = healthOf(objects, nowMs);
  if (!health) return [];
  const { to, claims, backedUp, problems } = health;
  const findings = problems.slice(0, maxProblems).map((problem) => warning(withoutHookOutput(problem), remedy));
  if (problems.length > maxProblems)
    findings.push(warning(`volume backups have ${problems.length - maxProblems} more problems`, remedy));
  const held = objects.claims?.filter(isHeld) ?? [];
  for (const { metadata } of held.slice(0, maxProblems))
    findings.push(
      warning(holdAdvice(`${metadata!.namespace}/${metadata!.name}`), 'Until then, the claim gets no backups'),
    );
  if (findings.length === 0) findings.push(ok(`${backedUp} of ${claims} claims have a volume backup in ${to}`));
  if (to.startsWith('s3://') && objects.policy?.metadata?.annotations?.[sharedKeysAnnotation] === 'true')
    findings.push(warning('the S3 keys given to nodes can also access the state backups', sharedKeysRemedy(to)));
  return findings;
}
