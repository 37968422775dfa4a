/**
 * Notices when this master is cut off from the others. Its agents would hear no more of what is decided elsewhere, and nothing would
 * tell them, for their own streams are fine: so it has to send them away. Judged by small linearizable reads, which need a majority.
 */
import { resources } from '../api/types.ts';
import { delay } from '../client/backoff.ts';
import type { ApiClient } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { busyIsolationMs, isolationMs, isolationProbeMs } from './limits.ts';

export interface IsolationWatchOptions {
  readonly client: ApiClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Default: never. */
  readonly isBusy?: (() => boolean) | undefined;
  /** No read has succeeded for {@link isolationMs}. Called once per time of isolation. */
  onIsolated(): void;
  /** A read has succeeded. */
  onRead?(): void;
}

/** Runs until the signal aborts. Never rejects. */
export async function watchIsolation(options: IsolationWatchOptions): Promise<void> {
  const { client, clock, logger, signal, isBusy, onIsolated } = options;
  let cancel = (): void => undefined;
  // Counted in steps, so that a stall of this process counts as one of them however long it was.
  const arm = (waitedMs = 0): void => {
    cancel();
    cancel = clock.setTimer(isolationProbeMs, () => {
      const failingMs = waitedMs + isolationProbeMs;
      if (failingMs < (isBusy?.() ? busyIsolationMs : isolationMs)) return arm(failingMs);
      logger.warn(
        { isolationMs: failingMs },
        'no majority of the masters can be reached: the agents are sent to others',
      );
      onIsolated();
    });
  };
  arm();
  signal.addEventListener('abort', () => cancel(), { once: true });
  while (!signal.aborted) {
    try {
      await client.list(resources.namespaces, { limit: 1, signal });
      if (!signal.aborted) arm();
      options.onRead?.();
    } catch (error) {
      logger.debug({ err: error }, 'a linearizable read failed');
    }
    await delay(clock, isolationProbeMs, signal);
  }
}
