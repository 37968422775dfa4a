/** Writes to an agent's stream with back-pressure. */
import { status } from '@grpc/grpc-js';
import type { Clock } from '../lib/clock.ts';
import { DispatchError } from './dispatch-error.ts';
import { stalledStreamMs } from './limits.ts';

interface WritableCall<R> {
  write(response: R): boolean;
  once(event: 'drain', listener: () => void): unknown;
  off(event: 'drain', listener: () => void): unknown;
}

/**
 * Writes the response. Resolves when the stream can accept more, or when the signal aborts.
 *
 * @throws DispatchError RESOURCE_EXHAUSTED if the stream stays blocked for `stalledStreamMs`
 */
export function writeToStream<R>(call: WritableCall<R>, response: R, clock: Clock, signal: AbortSignal): Promise<void> {
  if (signal.aborted || call.write(response)) return Promise.resolve();
  return new Promise((resolve, reject) => {
    const settle = (error?: DispatchError): void => {
      cancelTimer();
      call.off('drain', onDrain);
      signal.removeEventListener('abort', onDrain);
      if (error) reject(error);
      else resolve();
    };
    const onDrain = (): void => settle();
    const cancelTimer = clock.setTimer(stalledStreamMs, () =>
      settle(
        new DispatchError(
          status.RESOURCE_EXHAUSTED,
          `the agent is not reading fast enough: its stream has been blocked for ${stalledStreamMs} ms`,
        ),
      ),
    );
    call.once('drain', onDrain);
    signal.addEventListener('abort', onDrain, { once: true });
  });
}
