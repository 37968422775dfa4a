/**
 * Limits the concurrent handshakes between this process's nodes and one master. Thousands of hollow nodes start at the
 * same moment, and without a limit all their handshakes would time out and restart.
 */
import { Semaphore } from '../../lib/async/semaphore.ts';
import type { Clock } from '../../lib/clock.ts';

export const HANDSHAKES_AT_ONCE = 40;
/**
 * A node stays queued while handshakes succeed. After this long without a success, it gives up and can try another
 * master.
 */
export const STALLED_QUEUE_MS = 5_000;

export class HandshakeQueue {
  readonly #address: string;
  readonly #turns = new Semaphore(HANDSHAKES_AT_ONCE);
  #successes = 0;

  constructor(address: string) {
    this.#address = address;
  }

  /**
   * @throws what `shakeHands` throws, or an Error if the signal aborts or the queue stalls before `shakeHands` is
   * called
   */
  async run<T>(shakeHands: () => Promise<T>, clock: Clock, signal: AbortSignal): Promise<T> {
    const stalled = new AbortController();
    let cancel: () => void;
    const watch = (successes: number) => {
      cancel = clock.setTimer(STALLED_QUEUE_MS, () => {
        if (this.#successes > successes) watch(this.#successes);
        else
          stalled.abort(
            new Error(
              `timed out waiting to connect to ${this.#address}: too many nodes in this process are connecting to it`,
            ),
          );
      });
    };
    watch(this.#successes);
    const work = async () => {
      cancel();
      const result = await shakeHands();
      this.#successes++;
      return result;
    };
    return this.#turns.run(work, AbortSignal.any([signal, stalled.signal])).finally(() => cancel());
  }
}

const queues = new Map<string, HandshakeQueue>();

export function handshakesWith(address: string): HandshakeQueue {
  const queue = queues.get(address) ?? new HandshakeQueue(address);
  queues.set(address, queue);
  return queue;
}
