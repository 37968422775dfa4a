/**
 * A Job runs once for each version of its manifest, also if it is deleted afterwards, as its time to live does. Its
 * inventory entry remembers that as `job DIGEST`, with ` failed` after it if it failed.
 *
 * The Job gets its time to live only once it has ended and the inventory says so. Otherwise it could vanish before
 * any leader has recorded it. The time counts from the Job's end either way. Pure.
 */
import type { Job } from '../api/generated/types/batch-v1.ts';
import type { TypedObject } from '../api/types.ts';
import { failure, findCondition, type Problem } from './health.ts';
import type { Addon, Manifest } from './types.ts';

export const isJob = ({ apiVersion, kind }: Manifest): boolean => kind === 'Job' && apiVersion.startsWith('batch/');

export function jobMark(digest: string, live?: TypedObject): string {
  return `job ${digest.slice(0, 16)}${live && findCondition(live, 'Failed', 'True') ? ' failed' : ''}`;
}

export const timeToLiveOf = (job: Manifest | TypedObject): number | undefined =>
  (job as Job).spec?.ttlSecondsAfterFinished;

export const hasEnded = (job: TypedObject): boolean =>
  ['Complete', 'Failed'].some((type) => findCondition(job, type, 'True'));

export function withoutTimeToLive(job: Manifest): Manifest {
  const { ttlSecondsAfterFinished: _, ...spec } = (job.spec ?? {}) as Record<string, unknown>;
  return { ...job, spec };
}

/** What to record for a Job that does not exist. Undefined: create it. */
export function earlierRun(
  addon: Addon,
  manifest: Manifest,
  digest: string,
  before: string | undefined,
): { applied: string; problem?: Problem } | undefined {
  const ran = jobMark(digest);
  if (before === ran) return { applied: ran };
  if (before === `${ran} failed`) {
    // Without a time to live, a user has deleted it to try again.
    const expires = timeToLiveOf(manifest) !== undefined;
    const text = 'it failed, and has been deleted. Change its manifest to run it again';
    return expires ? { applied: before, problem: failure(text) } : undefined;
  }
  // The entries of release 21eb6bf do not name the manifest. It is the same one if the add-on has not changed since.
  const isUnchanged = addon.status?.phase === 'Ready' && addon.status.observedGeneration === addon.metadata?.generation;
  return before && !before.startsWith('job ') && isUnchanged ? { applied: ran } : undefined;
}
