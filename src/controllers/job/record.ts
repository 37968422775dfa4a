/** Decides which finished pods the next status write records, and which pods lose their finalizer after it. Pure. */
import type { Job, JobStatus } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { withoutZeros } from '../shared/counts.ts';
import { isDeleting } from '../shared/owners.ts';
import { writeIndexes } from './indexes.ts';
import { hasFailed, isIndexed, isTracked } from './pods.ts';
import type { Tally } from './tally.ts';
import type { Verdict } from './verdict.ts';

/** The maximum number of UIDs in `uncountedTerminatedPods`. */
const maxWaiting = 500;

export interface PodRecord {
  readonly status: Partial<JobStatus>;
  readonly untrack: readonly Pod[];
}

export function recordPods(job: Job, pods: readonly Pod[], tally: Tally, verdict: Verdict | undefined): PodRecord {
  const spec = job.spec!;
  const isOver = verdict !== undefined || isDeleting(job);
  const succeeded = [...tally.waiting.succeeded];
  const failed = [...tally.waiting.failed];
  const known = new Set([...succeeded, ...failed]);
  const held = new Set(isOver ? [] : tally.held.values());
  const untrack: Pod[] = [];
  for (const pod of pods) {
    const uid = pod.metadata!.uid!;
    if (!isTracked(pod) || held.has(pod)) continue;
    const hasEnded = pod.status?.phase === 'Succeeded' || hasFailed(pod, spec);
    if (known.has(uid)) untrack.push(pod);
    else if ((hasEnded || isOver) && succeeded.length + failed.length < maxWaiting) {
      untrack.push(pod);
      // A failing Job counts its running pods as failed. An indexed Job records successes in `completedIndexes` instead
      // of by UID.
      if (tally.failed.has(pod) || (!hasEnded && verdict?.type === 'FailureTarget')) failed.push(uid);
      else if (tally.succeeded.has(pod) && !isIndexed(spec)) succeeded.push(uid);
    }
  }
  const { succeededIndexes, failedIndexes, settled } = tally;
  return {
    status: {
      ...withoutZeros({
        succeeded: isIndexed(spec) ? succeededIndexes.size : settled.succeeded,
        failed: settled.failed,
      }),
      ...(succeededIndexes.size > 0 && { completedIndexes: writeIndexes(succeededIndexes) }),
      ...(spec.backoffLimitPerIndex !== undefined && { failedIndexes: writeIndexes(failedIndexes) }),
      uncountedTerminatedPods: {
        ...(succeeded.length > 0 && { succeeded }),
        ...(failed.length > 0 && { failed }),
      },
    },
    untrack,
  };
}
