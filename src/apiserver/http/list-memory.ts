/**
 * Limits the memory of large lists that must be fully encoded before sending, such as protobuf lists, whose head
 * contains the total length. They share a budget and wait for it in arrival order. A list larger than the budget runs
 * alone. A list counts against the budget for at most ten seconds, so a slow client cannot hold its share for longer.
 */
import { ApiError } from '../../api/status.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';

export const maxListBytes = 64 * 1024 * 1024;
/** How long a list may wait for memory. */
const maxWaitMs = 60_000;
const maxHeldMs = 10_000;
const retrySeconds = 1;

interface Waiting {
  readonly bytes: number;
  readonly start: () => void;
}

export class ListMemory {
  readonly #limitBytes: number;
  readonly #clock: Clock;
  readonly #queue: Waiting[] = [];
  #usedBytes = 0;

  constructor(limitBytes = maxListBytes, clock: Clock = systemClock) {
    this.#limitBytes = limitBytes;
    this.#clock = clock;
  }

  /**
   * Resolves to a function that releases the memory.
   *
   * @throws ApiError TooManyRequests
   */
  take(wantedBytes: number, signal: AbortSignal | undefined): Promise<() => void> {
    const bytes = Math.min(wantedBytes, this.#limitBytes);
    return new Promise((resolve, reject) => {
      const giveUp = () => {
        forget();
        this.#queue.splice(this.#queue.indexOf(waiting), 1);
        this.#startNext();
        const message = 'too many large lists are being sent, please try again later';
        reject(new ApiError('TooManyRequests', message, { retryAfterSeconds: retrySeconds }));
      };
      const cancel = this.#clock.setTimer(maxWaitMs, giveUp);
      const forget = () => {
        cancel();
        signal?.removeEventListener('abort', giveUp);
      };
      const waiting: Waiting = {
        bytes,
        start: () => {
          forget();
          resolve(this.#hold(bytes));
        },
      };
      signal?.addEventListener('abort', giveUp, { once: true });
      this.#queue.push(waiting);
      if (signal?.aborted) giveUp();
      else this.#startNext();
    });
  }

  #hold(bytes: number): () => void {
    let held = true;
    const release = () => {
      if (!held) return;
      held = false;
      cancel();
      this.#usedBytes -= bytes;
      this.#startNext();
    };
    const cancel = this.#clock.setTimer(maxHeldMs, release);
    return release;
  }

  #startNext(): void {
    for (let next = this.#queue[0]; next && this.#usedBytes + next.bytes <= this.#limitBytes; next = this.#queue[0]) {
      this.#queue.shift();
      this.#usedBytes += next.bytes;
      next.start();
    }
  }
}
