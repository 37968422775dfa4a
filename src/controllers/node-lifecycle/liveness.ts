/**
 * Tracks how long each node has been silent, as observed by this leader. A round is one poll of all masters for
 * heartbeats. Pure.
 *
 * Silence counts only while the leader is observing: not before its first round, and not while it stalls, because
 * heartbeats then wait unread. A round without news of a node never makes its silence jump, so a slow follower does no
 * harm.
 *
 * When many nodes fall silent or return together, the cause is more likely the control plane than the nodes, so the
 * grace period is extended.
 */

/**
 * The most silence that one heartbeat poll can add. It is long enough that a poll that waits for a frozen master counts
 * in full.
 */
const maxStepMs = 2_500;
/** A node is late once it has been silent for half the grace period, or for this time if that is longer. */
const minLateMs = 5_000;
/**
 * A node is overdue once it has been silent for this share of the grace period, or for `minOverdueMs` if that is
 * longer. The check for mass silence counts overdue nodes instead of late ones: in a large cluster heartbeats are up to
 * a grace period apart, so only half of the nodes are late when the first one's grace period expires.
 */
const overdueShare = 0.3;
const minOverdueMs = 3_000;
/** The minimum number of affected nodes that suggests a control plane problem. */
const minDisruptedNodes = 10;
/** Kubernetes' threshold for an unhealthy zone. */
const massSilenceShare = 0.55;
/**
 * The extended grace period while more than `massSilenceShare` of the nodes, and at least `minDisruptedNodes`, are
 * overdue.
 */
const massSilenceGraceMs = 60_000;
/**
 * The extended grace period while late nodes keep returning, because the nodes that are still silent may be waiting for
 * their turn to connect.
 */
const reconnectGraceMs = 300_000;

interface Watched {
  silentMs: number;
  isLate: boolean;
  isOverdue: boolean;
  /** Whether any master heard from the node within the grace period. */
  isHeard: boolean;
  /** The number of the last heartbeat poll that included the node. */
  round: number;
}

export class Liveness {
  readonly #graceMs: number;
  readonly #nodes = new Map<string, Watched>();
  #round = 0;
  #lastRoundMs: number | undefined;
  /** The total observed time. A stall of the leader adds at most `maxStepMs`. */
  #watchedMs = 0;
  /** The times, on the `#watchedMs` scale, of the last {@link minDisruptedNodes} returns of late nodes. */
  #returnsMs: number[] = [];
  #extendedGraceMs = 0;
  #isEveryNodeLost = false;

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** Records one round of heartbeat ages from all masters. `agesMs[i]` belongs to `nodes[i]`, and is -1 for never. */
  observe(nodes: readonly string[], agesMs: readonly number[], nowMs: number): void {
    const lateMs = Math.max(minLateMs, this.#graceMs / 2);
    const overdueMs = Math.max(minOverdueMs, overdueShare * this.#graceMs);
    const elapsedMs = nowMs - (this.#lastRoundMs ?? nowMs);
    const stepMs = Math.min(elapsedMs, maxStepMs);
    this.#lastRoundMs = nowMs;
    this.#watchedMs += stepMs;
    // After a long pause the agents must reconnect, so start over like a new leader.
    if (elapsedMs > lateMs) this.#nodes.clear();
    const round = ++this.#round;
    nodes.forEach((node, index) => {
      const answerMs = agesMs[index] ?? -1;
      const ageMs = answerMs < 0 ? Number.POSITIVE_INFINITY : answerMs;
      const last = this.#nodes.get(node);
      const isLate = ageMs > lateMs;
      const isOverdue = ageMs > overdueMs;
      const isHeard = ageMs <= this.#graceMs;
      if (!last) {
        this.#nodes.set(node, { silentMs: 0, isLate, isOverdue, isHeard, round });
        return;
      }
      if (last.isLate && !isLate) this.#returnsMs.push(this.#watchedMs);
      last.silentMs = Math.min(last.silentMs + stepMs, ageMs);
      last.isLate = isLate;
      last.isOverdue = isOverdue;
      last.isHeard = isHeard;
      last.round = round;
    });
    if (this.#nodes.size > nodes.length)
      for (const [node, watched] of this.#nodes) if (watched.round !== round) this.#nodes.delete(node);
    this.#returnsMs = this.#returnsMs.slice(-minDisruptedNodes);
    const all = [...this.#nodes.values()];
    this.#extendedGraceMs = this.#areReconnecting() ? reconnectGraceMs : isMassSilence(all) ? massSilenceGraceMs : 0;
    this.#isEveryNodeLost = all.length > 0 && all.every(({ silentMs }) => silentMs > this.#graceMs);
  }

  /**
   * Returns how long the node has been silent, or 0 for an unknown node. While the grace period is extended, the result
   * is capped at the normal grace period until the silence exceeds the extended one.
   */
  silentMs(node: string): number {
    const silentMs = this.#nodes.get(node)?.silentMs ?? 0;
    return silentMs > this.#extendedGraceMs ? silentMs : Math.min(silentMs, this.#graceMs);
  }

  /** Whether every node has been silent for longer than the grace period. False while no node has been observed. */
  isEveryNodeLost(): boolean {
    return this.#isEveryNodeLost;
  }

  /**
   * Whether the last heartbeat poll showed that the node is alive. A low {@link silentMs} may only mean that the leader
   * is new.
   */
  isHeard(node: string): boolean {
    return this.#nodes.get(node)?.isHeard ?? false;
  }

  /** Whether many nodes are silent or reconnecting, so that declaring them lost is postponed. */
  isGraceExtended(): boolean {
    return this.#extendedGraceMs > 0;
  }

  #areReconnecting(): boolean {
    return this.#returnsMs.filter((atMs) => this.#watchedMs - atMs < this.#graceMs).length >= minDisruptedNodes;
  }
}

/** Whether most nodes are overdue at once. Nodes that have long been dead do not count. */
function isMassSilence(nodes: readonly Watched[]): boolean {
  const recent = nodes.filter(({ silentMs }) => silentMs <= massSilenceGraceMs);
  const overdue = recent.filter(({ isOverdue }) => isOverdue).length;
  return overdue >= minDisruptedNodes && overdue > massSilenceShare * recent.length;
}
