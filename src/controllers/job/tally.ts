/**
 * Counts each pod of a Job exactly once, even if writes are lost. A finished pod is first listed in
 * `uncountedTerminatedPods` (or its index in `completedIndexes`), then loses its finalizer, and only then is added to
 * the counter. Pure.
 */
import type { Job, JobStatus } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isActive } from '../shared/pods.ts';
import { IndexSet, readIndexes } from './indexes.ts';
import { earlierFailures, hasFailed, indexOf, isIndexed, isTracked } from './pods.ts';
import { failureOf } from './policies.ts';

export interface Tally {
  /** `settled` counts pods whose finalizer is gone. `waiting` holds the UIDs listed as uncounted that still have it. */
  readonly settled: { readonly succeeded: number; readonly failed: number };
  readonly waiting: { readonly succeeded: readonly string[]; readonly failed: readonly string[] };
  /**
   * Finished pods that have the tracking finalizer and are not listed in `uncountedTerminatedPods`. Ignored failures
   * and pods with an invalid index are in neither set.
   */
  readonly succeeded: ReadonlySet<Pod>;
  readonly failed: ReadonlySet<Pod>;
  /** The succeeded indexes. Empty unless the Job is indexed. */
  readonly succeededIndexes: IndexSet;
  readonly failedIndexes: IndexSet;
  /**
   * With `backoffLimitPerIndex`, the last failed pod of each index that still needs a replacement. The pod keeps its
   * finalizer until the replacement exists and carries the index's failure count.
   */
  readonly held: ReadonlyMap<number, Pod>;
  /** The totals, including finished pods that still have their finalizer. */
  readonly total: { readonly succeeded: number; readonly failed: number };
}

export function tallyPods({ spec, status }: Job, pods: readonly Pod[]): Tally {
  const job = spec!;
  const indexed = isIndexed(job);
  const tracked = pods.filter(isTracked);
  const waiting = waitingOf(status, new Set(tracked.map(({ metadata }) => metadata!.uid!)));
  const known = new Set([...waiting.succeeded, ...waiting.failed]);
  const fresh = tracked.filter(
    (pod) => !known.has(pod.metadata!.uid!) && (!indexed || indexOf(pod, job) !== undefined),
  );
  const succeeded = new Set(fresh.filter((pod) => pod.status?.phase === 'Succeeded'));
  const broken = fresh.filter((pod) => hasFailed(pod, job));
  const failed = new Set(broken.filter((pod) => failureOf(pod, job).action !== 'Ignore'));

  const succeededIndexes = indexed
    ? readIndexes(status?.completedIndexes)
        .below(job.completions ?? 0)
        .with([...succeeded].map((pod) => indexOf(pod, job)!))
    : new IndexSet();
  let failedIndexes = readIndexes(status?.failedIndexes).below(job.completions ?? 0);
  const held = new Map<number, Pod>();
  if (job.backoffLimitPerIndex !== undefined) {
    const exhausted: number[] = [];
    for (const pod of broken) {
      const index = indexOf(pod, job)!;
      const { action } = failureOf(pod, job);
      const count = failuresAfter(pod, action).counted;
      if (action === 'FailIndex' || count > job.backoffLimitPerIndex) exhausted.push(index);
      if (failuresOf(pod) > failuresOf(held.get(index))) held.set(index, pod);
    }
    const running = new Set(pods.filter(isActive).map((pod) => indexOf(pod, job)));
    failedIndexes = failedIndexes.with(exhausted).without(succeededIndexes);
    for (const index of held.keys())
      if (running.has(index) || succeededIndexes.has(index) || failedIndexes.has(index)) held.delete(index);
  }
  const settled = { succeeded: status?.succeeded ?? 0, failed: status?.failed ?? 0 };
  const { uncountedTerminatedPods: before } = status ?? {};
  settled.succeeded += (before?.succeeded?.length ?? 0) - waiting.succeeded.length;
  settled.failed += (before?.failed?.length ?? 0) - waiting.failed.length;
  const all = settled.succeeded + waiting.succeeded.length + succeeded.size;
  const total = {
    succeeded: indexed ? succeededIndexes.size : all,
    failed: settled.failed + waiting.failed.length + failed.size,
  };
  return { settled, waiting, succeeded, failed, succeededIndexes, failedIndexes, held, total };
}

/**
 * Returns the UIDs in `uncountedTerminatedPods` whose pods still have their finalizer. The others can be added to the
 * counters.
 */
function waitingOf(status: JobStatus | undefined, tracked: ReadonlySet<string>): Tally['waiting'] {
  const { succeeded = [], failed = [] } = status?.uncountedTerminatedPods ?? {};
  const isThere = (uid: string) => tracked.has(uid);
  return { succeeded: succeeded.filter(isThere), failed: failed.filter(isThere) };
}

/** Returns the failure counts of the pod's index, including this pod's failure. */
export function failuresAfter(pod: Pod, action: string): { readonly counted: number; readonly ignored: number } {
  const { counted, ignored } = earlierFailures(pod);
  return action === 'Ignore' ? { counted, ignored: ignored + 1 } : { counted: counted + 1, ignored };
}

function failuresOf(pod: Pod | undefined): number {
  if (!pod) return -1;
  const { counted, ignored } = earlierFailures(pod);
  return counted + ignored;
}
