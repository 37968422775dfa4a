/**
 * Delays for container restarts, image pulls and other failed steps. Restarts back off as in kubelet: the first is
 * immediate, then the delay is 10 s and doubles up to 5 min. It resets after the container has run for 10 minutes. The
 * restart streak is stored in a container annotation, so it survives an agent restart. Pure.
 */

import { backoffMs } from '../../lib/async/backoff.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';
import { annotationKeys } from './types.ts';

export const RESTART_BACK_OFF_MS = 10_000;
export const MAX_RESTART_BACK_OFF_MS = 300_000;
export const BACK_OFF_RESET_MS = 600_000;
const IMAGE_BACK_OFF_MS = 10_000;
const RETRY_MS = 1_000;
const MAX_RETRY_MS = 60_000;

/**
 * Returns when an exited container may be restarted, and the number of consecutive restarts (`streak`) to record on the
 * new container. `maxMs` is the node's limit on the delay.
 */
export function nextRestart(
  container: RuntimeContainer,
  maxMs = MAX_RESTART_BACK_OFF_MS,
): { atMs: number; streak: number } {
  const streak = streakOf(container);
  const endedAtMs = container.finishedAtMs || container.createdAtMs;
  const ranMs = container.startedAtMs > 0 ? endedAtMs - container.startedAtMs : 0;
  if (ranMs >= BACK_OFF_RESET_MS) return { atMs: endedAtMs, streak: 1 };
  return { atMs: endedAtMs + Math.min(maxMs, restartDelayMs(streak)), streak: streak + 1 };
}

/** The wait after `streak` restarts in a row. */
export function restartDelayMs(streak: number): number {
  if (streak === 0) return 0;
  return backoffMs(streak - 1, RESTART_BACK_OFF_MS, MAX_RESTART_BACK_OFF_MS);
}

export function streakOf(container: RuntimeContainer): number {
  const value = Number(container.annotations[annotationKeys.backOffStreak] ?? 0);
  return Number.isInteger(value) && value >= 0 ? value : 0;
}

/** The wait before an image is pulled again after `failures` failed pulls in a row. */
export function imageRetryDelayMs(failures: number): number {
  return backoffMs(failures - 1, IMAGE_BACK_OFF_MS, MAX_RESTART_BACK_OFF_MS);
}

/** The wait before a failed step (sandbox, volumes, creating a container) is tried again. */
export function retryDelayMs(failures: number): number {
  return backoffMs(failures - 1, RETRY_MS, MAX_RETRY_MS);
}
