/**
 * A Job runs once for each version of its manifest, even if it is deleted afterwards, for example by its TTL. The
 * exception is a failed Job without a TTL, which runs again when it is deleted. The inventory entry records the run as
 * `job DIGEST`, followed by ` failed` if it failed.
 * The TTL is normally set only after the Job has finished and the inventory records that. Otherwise the Job could
 * disappear before any leader has recorded it. The TTL counts from the Job's end either way. Pure.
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

/**
 * For a Job that no longer exists, returns the fingerprint of its earlier run and any failure, or undefined if the Job
 * should be created.
 */
export function earlierRun(
  addon: Addon,
  manifest: Manifest,
  digest: string,
  before: string | undefined,
): { applied: string; problem?: Problem } | undefined {
  const ran = jobMark(digest);
  if (before === ran) return { applied: ran };
  if (before === `${ran} failed`) {
    // If the Job has no TTL, a user must have deleted it in order to run it again.
    const expires = timeToLiveOf(manifest) !== undefined;
    const text = 'it failed, and has been deleted. Change its manifest to run it again';
    return expires ? { applied: before, problem: failure(text) } : undefined;
  }
  // Entries written by release 21eb6bf do not identify the manifest. Assume that the Job ran with this manifest if the
  // add-on is Ready and unchanged.
  const isUnchanged = addon.status?.phase === 'Ready' && addon.status.observedGeneration === addon.metadata?.generation;
  return before && !before.startsWith('job ') && isUnchanged ? { applied: ran } : undefined;
}
