/**
 * Backoff for pods that their node rejected, for example for lack of a port or memory. Replacements are likely to be
 * rejected too, so each new set of them waits longer: 1 s, doubling up to 5 minutes. It depends only on the pods, so a
 * new leader computes the same value. Pure.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { backoffMs } from '../../lib/async/backoff.ts';

const baseMs = 1_000;
const maxMs = 5 * 60_000;

/**
 * Returns the remaining backoff, or 0. It doubles with every `replicas` rejected pods that were created in the last ten
 * minutes.
 */
export function refusedForMs(pods: readonly Pod[], replicas: number, nowMs: number): number {
  let count = 0;
  let lastMs = 0;
  for (const pod of pods) {
    if (!isRefused(pod)) continue;
    const createdMs = Date.parse(pod.metadata?.creationTimestamp ?? '');
    if (!(nowMs - createdMs < 2 * maxMs)) continue;
    count++;
    lastMs = Math.max(lastMs, createdMs);
  }
  if (count === 0) return 0;
  const rounds = Math.ceil(count / Math.max(1, replicas));
  return Math.max(0, lastMs + backoffMs(rounds - 1, baseMs, maxMs) - nowMs);
}

/**
 * Whether the pod failed with a `status.reason` and has no container statuses, which is taken to mean that its node
 * rejected it.
 */
function isRefused({ status }: Pod): boolean {
  return status?.phase === 'Failed' && status.reason !== undefined && !status.containerStatuses?.length;
}
