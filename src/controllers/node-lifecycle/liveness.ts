/**
 * How long nodes have been silent, as far as this leader can know. Pure.
 *
 * Silence counts only while the leader watches: not before its first round, and not while it stalls, because heartbeats
 * then wait unread. A round that brings no news of a node never makes its silence jump, so a slow follower does no harm.
 *
 * Many nodes that fall silent or return together point to the control plane rather than to the nodes. The grace period
 * is then longer.
 */

/** One round adds at most this much silence. A round that waits for a frozen master still counts in full. */
const maxStepMs = 2_500;
/** A node is late after half the grace period, but not before it has missed two heartbeats. */
const minLateMs = 5_000;
/**
 * A mass silence must show sooner. In a large cluster heartbeats are due up to a grace period apart, so only half of the
 * nodes are late when the first has used up its grace.
 */
const overdueShare = 0.3;
const minOverdueMs = 3_000;
/** Fewer nodes than this say nothing about the control plane. */
const minDisruptedNodes = 10;
/** Kubernetes' threshold for an unhealthy zone. */
const massSilenceShare = 0.55;
/** The grace period while more than that share of the nodes is overdue. */
const massSilenceGraceMs = 60_000;
/** The grace period while late nodes keep returning: the others may be waiting for their turn to connect. */
const reconnectGraceMs = 300_000;

interface Watched {
  silentMs: number;
  isLate: boolean;
  isOverdue: boolean;
  /** Some master heard from it within the grace period. */
  isHeard: boolean;
  /** The last round that asked for it. */
  round: number;
}

export class Liveness {
  readonly #graceMs: number;
  readonly #nodes = new Map<string, Watched>();
  #round = 0;
  #lastRoundMs: number | undefined;
  /** Time without the leader's stalls. */
  #watchedMs = 0;
  /** When the latest {@link minDisruptedNodes} late nodes were heard again, in watched time. */
  #returnsMs: number[] = [];
  #extendedGraceMs = 0;
  #isEveryNodeLost = false;

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** One round: what all masters saw. `agesMs[i]` belongs to `nodes[i]`, -1 for never. */
  observe(nodes: readonly string[], agesMs: readonly number[], nowMs: number): void {
    const lateMs = Math.max(minLateMs, this.#graceMs / 2);
    const overdueMs = Math.max(minOverdueMs, overdueShare * this.#graceMs);
    const elapsedMs = nowMs - (this.#lastRoundMs ?? nowMs);
    const stepMs = Math.min(elapsedMs, maxStepMs);
    this.#lastRoundMs = nowMs;
    this.#watchedMs += stepMs;
    // After a long pause the agents have to reconnect, as to a new leader.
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

  /** 0 for a node of which nothing is known yet. Does not pass the grace period while that is extended. */
  silentMs(node: string): number {
    const silentMs = this.#nodes.get(node)?.silentMs ?? 0;
    return silentMs > this.#extendedGraceMs ? silentMs : Math.min(silentMs, this.#graceMs);
  }

  /** False while no node has been observed. */
  isEveryNodeLost(): boolean {
    return this.#isEveryNodeLost;
  }

  /** Whether the last round has evidence that it is alive. A low {@link silentMs} may only mean that the leader is new. */
  isHeard(node: string): boolean {
    return this.#nodes.get(node)?.isHeard ?? false;
  }

  /** Whether many nodes are silent or reconnecting, so that their verdicts are postponed. */
  isGraceExtended(): boolean {
    return this.#extendedGraceMs > 0;
  }

  #areReconnecting(): boolean {
    return this.#returnsMs.filter((atMs) => this.#watchedMs - atMs < this.#graceMs).length >= minDisruptedNodes;
  }
}

/** Nodes that have long been dead do not count. */
function isMassSilence(nodes: readonly Watched[]): boolean {
  const recent = nodes.filter(({ silentMs }) => silentMs <= massSilenceGraceMs);
  const overdue = recent.filter(({ isOverdue }) => isOverdue).length;
  return overdue >= minDisruptedNodes && overdue > massSilenceShare * recent.length;
}
