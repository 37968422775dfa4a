/** Lets an informer start before its CustomResourceDefinition, as an operator that is installed with its CRD does. */
import { ApiError } from '../../api/status.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { backoffMs } from '../../lib/async/backoff.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { isCompatibleWith } from '../../lib/compat-release.ts';

/** The wait is limited, so that a misspelled or optional kind ends in a rejection. Release 8b724f9 has no limit. */
export const defaultWaitForKindMs = () => (isCompatibleWith('8b724f9') ? Number.POSITIVE_INFINITY : 30_000);
const firstPauseMs = 100;
const maxPauseMs = 2_000;

export interface KindWait {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** Called once, when the wait begins. */
  onWait(message: string): void;
}

/** Repeats `probe` while it fails with 404. @throws the probe's last error, or the signal's reason */
export async function waitForKind(
  { group, version, resource }: GroupVersionResource,
  probe: () => Promise<void>,
  { timeoutMs, signal, onWait }: KindWait,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await probe();
    } catch (error) {
      const remainingMs = deadlineMs - performance.now();
      // The group of a custom resource always contains a dot.
      const mayAppear = error instanceof ApiError && error.code === 404 && group.includes('.');
      if (!mayAppear || !(remainingMs > 0)) throw error;
      if (attempt === 0)
        onWait(`informer: waiting for ${resource}.${group}/${version}, which the cluster does not serve`);
      const pauseMs = Math.min(backoffMs(attempt, firstPauseMs, maxPauseMs), remainingMs);
      await sleep(pauseMs, { signal });
      signal.throwIfAborted();
    }
  }
}
