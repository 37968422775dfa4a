/**
 * Records when each node was last heard from, on this master's monotonic clock. It is kept in memory only and never
 * written to the Raft log.
 */
import type { Clock } from '../lib/clock.ts';
import { heartbeatIntervalMs, maxHeartbeatIntervalMs } from './limits.ts';

/** The age of a node of which this master has no record. */
export const neverSeen = -1;

/** The maximum number of nodes. The least recently heard is evicted first. */
const maxNodes = 20_000;

interface Seen {
  readonly atMs: number;
  /**
   * The time from which the node's silence counts. It is later than `atMs` if the node announced a longer heartbeat
   * interval.
   */
  readonly excusedUntilMs: number;
}

export class LastSeen {
  readonly #clock: Clock;
  readonly #seen = new Map<string, Seen>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records a message from the node. For a heartbeat, `nextMs` is the announced time until the next one. Other messages
   * leave the announced time unchanged.
   */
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
   * Returns the milliseconds since the node was heard, or {@link neverSeen}. The part of an announced heartbeat
   * interval that exceeds `heartbeatIntervalMs` is not counted, so the same timeouts apply at every interval.
   */
  ageMs(node: string): number {
    return this.#since(this.#seen.get(node)?.excusedUntilMs);
  }

  /** Like {@link ageMs}, but counts announced pauses in full. */
  elapsedMs(node: string): number {
    return this.#since(this.#seen.get(node)?.atMs);
  }

  #since(atMs: number | undefined): number {
    return atMs === undefined ? neverSeen : Math.max(0, Math.round(this.#clock.monotonicMs() - atMs));
  }
}

/** Returns the smaller of two ages, ignoring {@link neverSeen}. */
export function youngest(aMs: number, bMs: number): number {
  if (aMs === neverSeen) return bMs;
  return bMs === neverSeen ? aMs : Math.min(aMs, bMs);
}
