/**
 * Measures the round-trip time to each peer and adapts the election timeout to it. A candidate needs two round trips
 * before its first heartbeat, so on a slow network the configured timeout would abort every election before the votes
 * arrive.
 *
 * Each link uses the median of its recent samples, so a single stall has no effect.
 */
import { majorityIndex } from './quorum.ts';
import type { Configuration } from './types.ts';

const keptSamples = 15;
/** The round trips that an election timeout must cover: pre-vote, vote, the first append, and one more for jitter. */
export const roundTripsPerElection = 4;
/** The timeouts grow to at most this multiple of the configured ones, however slow the network is. */
const maxStretch = 20;

export class RoundTrips {
  readonly #samples = new Map<number, number[]>();
  readonly #medians = new Map<number, number>();
  /** The round-trip time last reported by a leader. */
  told = 0;

  record(peer: number, ticks: number): void {
    if (ticks < 0) return;
    const samples = this.#samples.get(peer) ?? [];
    samples.push(ticks);
    if (samples.length > keptSamples) samples.shift();
    this.#samples.set(peer, samples);
    this.#medians.set(peer, samples.toSorted((a, b) => a - b)[samples.length >> 1]!);
  }

  /** Adopts the leader's round-trip time and discards the local measurements, which are outdated. */
  follow(told: number): void {
    this.told = told;
    if (this.#samples.size === 0) return;
    this.#samples.clear();
    this.#medians.clear();
  }

  of(peer: number): number | undefined {
    return this.#medians.get(peer);
  }

  /**
   * Returns the round-trip time within which `self` hears from a quorum. For unmeasured peers, the value reported by
   * the last leader is used.
   */
  toQuorum({ incoming, outgoing }: Configuration, self: number): number {
    const nearness = (id: number) => (id === self ? 0 : -(this.#medians.get(id) ?? this.told));
    const slowest = Math.min(majorityIndex(incoming, nearness), majorityIndex(outgoing, nearness));
    return Number.isFinite(slowest) ? -slowest : this.told;
  }
}

/** Returns the configured timeout bounds, scaled up if the lower bound is below `neededTicks`. */
export function adaptedElectionTicks(
  configured: readonly [number, number],
  neededTicks: number,
): readonly [number, number] {
  const [low, high] = configured;
  const needed = Math.min(neededTicks, low * maxStretch);
  return needed <= low ? configured : [needed, Math.ceil((needed * high) / low)];
}
