/**
 * Applies a rate limit, a timeout and retries to the calls to any cloud provider. When the cloud is busy or
 * unreachable, the back-off delays all calls.
 */

import { backoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';
import { CloudError } from './provider.ts';

export interface CallLimits {
  /** The maximum rate of calls to the provider. Default: 10. */
  readonly callsPerSecond?: number | undefined;
  /** The timeout of each attempt of a call. Default: 60 seconds. */
  readonly timeoutMs?: number | undefined;
}

const defaultCallsPerSecond = 10;
const defaultTimeoutMs = 60_000;
/** After this many attempts the error goes to the caller, which retries with its own back-off. */
const maxAttempts = 3;
const firstPauseMs = 1_000;
const maxPauseMs = 30_000;

export class CloudCalls {
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  /** The earliest start time of the next call. */
  #nextMs = Number.NEGATIVE_INFINITY;
  /** The number of transient failures since the last successful call. */
  #refusals = 0;

  /** Aborting `signal` cancels running calls and prevents new ones. */
  constructor(clock: Clock, signal: AbortSignal, limits: CallLimits = {}) {
    const { callsPerSecond = defaultCallsPerSecond, timeoutMs = defaultTimeoutMs } = limits;
    this.#clock = clock;
    this.#signal = signal;
    this.#intervalMs = 1_000 / callsPerSecond;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * `what` names the call in errors, for example "listing routes".
   *
   * @throws CloudError
   */
  async run<T>(what: string, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      await this.#turn();
      try {
        const answer = await this.#limited(what, call);
        this.#refusals = 0;
        return answer;
      } catch (error) {
        const failure = error instanceof CloudError ? error : new CloudError(messageOf(error), { cause: error });
        if (failure.isPassing) this.#backOff(failure.retryAfterMs);
        if (!failure.isPassing || attempt === maxAttempts || this.#signal.aborted) throw failure;
      }
    }
  }

  async #turn(): Promise<void> {
    for (;;) {
      this.#signal.throwIfAborted();
      const nowMs = this.#clock.monotonicMs();
      if (nowMs >= this.#nextMs) {
        this.#nextMs = nowMs + this.#intervalMs;
        return;
      }
      await sleep(this.#nextMs - nowMs, { clock: this.#clock, signal: this.#signal });
    }
  }

  #backOff(retryAfterMs: number | undefined): void {
    const pauseMs = retryAfterMs ?? backoffMs(this.#refusals, firstPauseMs, maxPauseMs);
    this.#refusals++;
    this.#nextMs = Math.max(this.#nextMs, this.#clock.monotonicMs() + pauseMs);
  }

  /** Runs the call with a timeout. Rejects on time even if the provider ignores the abort signal. */
  async #limited<T>(what: string, call: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const end = new AbortController();
    const stop = () => end.abort(this.#signal.reason);
    this.#signal.addEventListener('abort', stop, { once: true });
    const seconds = this.#timeoutMs / 1_000;
    const cancel = this.#clock.setTimer(this.#timeoutMs, () =>
      end.abort(new CloudError(`${what} took longer than ${seconds} s`, { isPassing: true })),
    );
    const ended = new Promise<never>((_, reject) => {
      end.signal.addEventListener('abort', () => reject(end.signal.reason), { once: true });
    });
    try {
      return await Promise.race([call(end.signal), ended]);
    } finally {
      cancel();
      this.#signal.removeEventListener('abort', stop);
    }
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
