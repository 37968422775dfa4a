/**
 * Detects when this master is cut off from the quorum, by making small linearizable reads. Its agents would stop
 * receiving updates without noticing, because their own streams still work, so the master must disconnect them.
 */
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { runPeriodically } from '../lib/async/run-periodically.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { busyIsolationMs, isolationMs, isolationProbeMs } from './limits.ts';

export interface IsolationWatchOptions {
  readonly client: ApiClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Whether this master is overloaded, which extends the timeout. Defaults to false. */
  readonly isBusy?: (() => boolean) | undefined;
  /**
   * Called once per period of isolation, when no read has succeeded for {@link isolationMs}, or for `busyIsolationMs`
   * if this master is overloaded.
   */
  onIsolated(): void;
  /** Called after each successful read. */
  onRead?(): void;
}

/** Runs until the signal aborts. Never rejects. */
export async function watchIsolation(options: IsolationWatchOptions): Promise<void> {
  const { client, clock, logger, signal, isBusy, onIsolated } = options;
  let cancel = (): void => undefined;
  // Count in steps, so that a stall of this process counts as one step however long it was.
  const arm = (waitedMs = 0): void => {
    cancel();
    cancel = clock.setTimer(isolationProbeMs, () => {
      const failingMs = waitedMs + isolationProbeMs;
      if (failingMs < (isBusy?.() ? busyIsolationMs : isolationMs)) return arm(failingMs);
      logger.warn(
        { isolationMs: failingMs },
        'linearizable reads keep failing, so this master may be cut off from the majority: disconnecting its agents',
      );
      onIsolated();
    });
  };
  arm();
  signal.addEventListener('abort', () => cancel(), { once: true });
  await runPeriodically({ intervalMs: isolationProbeMs, clock, signal }, async () => {
    try {
      await client.list(resources.namespaces, { limit: 1, signal });
      if (!signal.aborted) arm();
      options.onRead?.();
    } catch (error) {
      logger.debug({ err: error }, 'a linearizable read failed');
    }
  });
}
