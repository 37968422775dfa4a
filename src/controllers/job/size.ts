/** Decides how many pods a Job should run, for which indexes, and which pods are surplus. Pure. */

import type { Job, JobSpec } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isActive } from '../shared/pods.ts';
import { shortest } from '../shared/time.ts';
import { burstReplicas } from '../workloads/burst.ts';
import { inDeletionOrder } from '../workloads/deletion-order.ts';
import { remainingMs } from './backoff.ts';
import { endedAtMs, indexOf, isIndexed, isTerminating, type NewPod } from './pods.ts';
import { failureOf } from './policies.ts';
import { failuresAfter, type Tally } from './tally.ts';

/**
 * Returns the desired number of active pods: `parallelism`, capped at the remaining completions. If `completions` is
 * unset, no new pod starts after the first success.
 */
function wantedSize({ parallelism = 1, completions }: JobSpec, active: number, { total }: Tally): number {
  if (completions === undefined) return total.succeeded > 0 ? Math.min(active, parallelism) : parallelism;
  return Math.max(0, Math.min(parallelism, completions - total.succeeded));
}

/**
 * Returns up to `burstReplicas` pods to delete, starting with those whose index is invalid, duplicated or already
 * complete. In a suspended Job, every active pod is surplus.
 */
export function surplusPods(spec: JobSpec, active: readonly Pod[], tally: Tally): Pod[] {
  if (spec.suspend) return active.slice(0, burstReplicas);
  const seen = new Set<number | undefined>();
  const surplus: Pod[] = [];
  const rest: Pod[] = [];
  for (const pod of inDeletionOrder(active, new Map()).reverse()) {
    const index = indexOf(pod, spec);
    if (isIndexed(spec) && (index === undefined || seen.has(index) || tally.succeededIndexes.has(index)))
      surplus.push(pod);
    else rest.push(pod);
    if (isIndexed(spec)) seen.add(index);
  }
  const tooMany = rest.length - wantedSize(spec, active.length, tally);
  if (tooMany > 0) surplus.push(...rest.reverse().slice(0, Math.min(tooMany, burstReplicas)));
  return surplus.slice(0, burstReplicas);
}

export interface NewPods {
  readonly pods: readonly NewPod[];
  /** The shortest remaining backoff among the indexes that were skipped because of it, or 0 if none was skipped. */
  readonly waitMs: number;
}

export function planNewPods({ spec }: Job, pods: readonly Pod[], tally: Tally, nowMs: number): NewPods {
  const job = spec!;
  // With `podReplacementPolicy: Failed`, a terminating pod is not replaced yet.
  const present = pods.filter((pod) => isActive(pod) || (job.podReplacementPolicy === 'Failed' && isTerminating(pod)));
  const missing = wantedSize(job, pods.filter(isActive).length, tally) - present.length;
  const count = Math.min(Math.max(0, missing), burstReplicas);
  if (!isIndexed(job)) return { pods: Array.from({ length: count }, () => ({})), waitMs: 0 };
  const taken = tally.succeededIndexes
    .union(tally.failedIndexes)
    .with(present.flatMap((pod) => indexOf(pod, job) ?? []));
  const result: NewPod[] = [];
  const waits: number[] = [];
  for (const index of taken.complement(job.completions ?? 0).ascending()) {
    if (result.length >= count) break;
    const last = tally.held.get(index);
    const failures = last ? failuresAfter(last, failureOf(last, job).action) : { counted: 0, ignored: 0 };
    const waitMs = last ? remainingMs(failures.counted + failures.ignored, endedAtMs(last), nowMs) : 0;
    if (waitMs > 0) waits.push(waitMs);
    else result.push({ index, failures: job.backoffLimitPerIndex === undefined ? undefined : failures });
  }
  return { pods: result, waitMs: shortest(waits) ?? 0 };
}
