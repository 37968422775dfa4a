/** Waits for a duration. */
import { type Clock, systemClock } from '../clock.ts';

export type SleepOptions = {
  /** Ends the sleep early, without an error. */
  readonly signal?: AbortSignal | undefined;
} & (
  | { readonly clock?: Clock | undefined; readonly ref?: undefined }
  /** With `ref: false`, the sleep does not keep the process alive. Only the system's clock supports that. */
  | { readonly clock?: undefined; readonly ref: false }
);

/** Resolves after `delayMs`, or as soon as the signal aborts. Never rejects. */
export function sleep(delayMs: number, { signal, clock = systemClock, ref }: SleepOptions = {}): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted) return resolve();
    const done = () => {
      cancel();
      signal?.removeEventListener('abort', done);
      resolve();
    };
    const cancel = ref === false ? setUnreferencedTimer(delayMs, done) : clock.setTimer(delayMs, done);
    signal?.addEventListener('abort', done, { once: true });
  });
}

function setUnreferencedTimer(delayMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, Math.max(0, delayMs)).unref();
  return () => clearTimeout(timer);
}
