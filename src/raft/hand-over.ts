/**
 * Decides when a leader may transfer leadership because its application or disk is stalled. It is pure: the caller
 * passes the time.
 *
 * On an overloaded machine every member stalls occasionally, so a successor soon stalls too. A member that regains
 * leadership after a transfer therefore keeps it for a while, longer each time. This keeps the cluster from spending
 * its time on elections.
 */
export type StallReason = 'application' | 'disk';

/**
 * How long a member keeps regained leadership before it may transfer again. The time doubles with each transfer up to
 * `longestHoldMs`, and resets after `forgottenAfterMs` without a transfer.
 */
export const firstHoldMs = 10_000;
const longestHoldMs = 80_000;
const forgottenAfterMs = 300_000;
/** A transfer that has not completed within this time may be retried. */
const attemptMs = 1_000;

const minStallMs = 2_000;
const maxStallMs = 15_000;
const stateBytesPerSecond = 32 << 20;
const smallHeapBytes = 128 << 20;
const heapBytesPerSecond = 64 << 20;

/**
 * Returns how long the application may be silent before it counts as stalled. The limit grows with the state: a large
 * state has long garbage collections, and a successor needs seconds to take over, so a leadership transfer would cost
 * more than the pause and would stall the successor in turn. The heap reflects the state's size sooner than a snapshot
 * does, and includes other data such as connections.
 */
export function applicationStallMs(stateBytes: number, heapBytes = 0): number {
  const seconds = Math.max(stateBytes / stateBytesPerSecond, (heapBytes - smallHeapBytes) / heapBytesPerSecond);
  return Math.min(maxStallMs, minStallMs + 1_000 * Math.floor(seconds));
}

interface Given {
  readonly atMs: number;
  readonly holdMs: number;
}

export class HandOver {
  readonly #given = new Map<StallReason, Given>();
  #attempt: { readonly reason: StallReason; readonly atMs: number } | undefined;
  #led: { readonly term: number; readonly sinceMs: number } | undefined;

  /** Records the term that this member leads, if any. Must be called before {@link may}. */
  observe(leaderTerm: number | undefined, nowMs: number): void {
    const led = this.#led;
    if (led?.term === leaderTerm) return;
    this.#led = leaderTerm === undefined ? undefined : { term: leaderTerm, sinceMs: nowMs };
    if (led && this.#attempt && nowMs - this.#attempt.atMs <= attemptMs) this.#moved(this.#attempt.reason, nowMs);
    this.#attempt = undefined;
  }

  /** Whether the leader may transfer leadership now. */
  may(reason: StallReason, nowMs: number): boolean {
    if (this.#attempt && nowMs - this.#attempt.atMs < attemptMs) return false;
    const given = this.#recent(reason, nowMs);
    return given === undefined || nowMs - (this.#led?.sinceMs ?? nowMs) >= given.holdMs;
  }

  /** Records that a transfer was started. */
  begun(reason: StallReason, nowMs: number): void {
    this.#attempt = { reason, atMs: nowMs };
  }

  #moved(reason: StallReason, nowMs: number): void {
    const before = this.#recent(reason, nowMs);
    this.#given.set(reason, {
      atMs: nowMs,
      holdMs: before ? Math.min(longestHoldMs, before.holdMs * 2) : firstHoldMs,
    });
  }

  #recent(reason: StallReason, nowMs: number): Given | undefined {
    const given = this.#given.get(reason);
    return given && nowMs - given.atMs < forgottenAfterMs ? given : undefined;
  }
}
