/**
 * Computes a Job's backoff after failures: 10 s, doubling with each further failure, up to 10 minutes. It depends only
 * on the pods, so a new leader computes the same value. Pure.
 */
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { backoffMs } from '../../lib/async/backoff.ts';
import { isDeleting } from '../shared/owners.ts';
import { endedAtMs } from './pods.ts';

const baseMs = 10_000;
const maxMs = 600_000;

/**
 * Returns the remaining backoff, based on the failures since the last success and ignoring failed pods that are being
 * deleted. With backoffLimitPerIndex there is no Job-wide backoff.
 */
export function retryInMs({ spec }: Job, pods: readonly Pod[], nowMs: number): number {
  if (spec?.backoffLimitPerIndex !== undefined) return 0;
  const successes = pods.filter(({ status }) => status?.phase === 'Succeeded').map(endedAtMs);
  const successMs = successes.reduce((last, end) => Math.max(last, end), 0);
  const failures = pods.filter((pod) => pod.status?.phase === 'Failed' && !isDeleting(pod)).map(endedAtMs);
  const since = failures.filter((end) => end > successMs);
  return remainingMs(
    since.length,
    since.reduce((last, end) => Math.max(last, end), 0),
    nowMs,
  );
}

export function remainingMs(failures: number, lastMs: number, nowMs: number): number {
  return failures === 0 ? 0 : Math.max(0, lastMs + backoffMs(failures - 1, baseMs, maxMs) - nowMs);
}
