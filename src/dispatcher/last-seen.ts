/** When each node was last heard, on this master's monotonic clock. In memory only: liveness is judged, not logged. */
import type { Clock } from '../lib/clock.ts';
import { heartbeatIntervalMs, maxHeartbeatIntervalMs } from './limits.ts';

/** Of a node that was never heard here. */
export const neverSeen = -1;

/** Nodes remembered; the one not heard for longest goes first. */
const maxNodes = 20_000;

interface Seen {
  readonly atMs: number;
  /** Until then the node's silence was announced. */
  readonly excusedUntilMs: number;
}

export class LastSeen {
  readonly #clock: Clock;
  readonly #seen = new Map<string, Seen>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `nextMs`: of a heartbeat, when the next one is due. Other messages leave that as it was announced. */
  touch(node: string, nextMs?: number): void {
    const atMs = this.#clock.monotonicMs();
    const excusedUntilMs =
      nextMs === undefined
        ? (this.#seen.get(node)?.excusedUntilMs ?? atMs)
        : atMs + Math.min(nextMs, maxHeartbeatIntervalMs) - heartbeatIntervalMs;
    this.#seen.delete(node);
    this.#seen.set(node, { atMs, excusedUntilMs: Math.max(atMs, excusedUntilMs) });
    if (this.#seen.size > maxNodes) this.#seen.delete(this.#seen.keys().next().value!);
  }

  /**
   * Milliseconds since the node was heard, or {@link neverSeen}. A pause that it announced counts as one base interval,
   * so a heartbeat may be equally late at every pace.
   */
  ageMs(node: string): number {
    return this.#since(this.#seen.get(node)?.excusedUntilMs);
  }

  /** The same with announced pauses in full. */
  elapsedMs(node: string): number {
    return this.#since(this.#seen.get(node)?.atMs);
  }

  #since(atMs: number | undefined): number {
    return atMs === undefined ? neverSeen : Math.max(0, Math.round(this.#clock.monotonicMs() - atMs));
  }
}

/** The most recent of what two observers saw. */
export function youngest(aMs: number, bMs: number): number {
  if (aMs === neverSeen) return bMs;
  return bMs === neverSeen ? aMs : Math.min(aMs, bMs);
}
