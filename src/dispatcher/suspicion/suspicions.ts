/**
 * Nodes that have most likely just died, long before they count as not ready: their neighbours say that they cannot reach them, and this master
 * then looks for itself until that is over. Every master hears the same heartbeats and tells its own agents; nothing is written.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { hostAnswers } from '../../lib/net/host-reachable.ts';
import { type Neighbour, Ring, watchedByEach } from '../../network/neighbours.ts';
import { heartbeatIntervalMs, maxDoubts, reportLifeMs, suspicionProbeMs } from '../limits.ts';
import { cutOff, type Doubt, suspects } from './judge.ts';

/** A heartbeat may be this much late. */
const heartbeatDelayMs = 500;

export interface SuspicionsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** All nodes that say where they can be asked. */
  nodes(): readonly Neighbour[];
  /** Milliseconds since a node was heard here; negative: never. */
  heardMs(node: string): number;
  /** The present heartbeat interval. Default: that of a small cluster. */
  heartbeatMs?(): number;
  /** There is more, less or another one to avoid. */
  onChange(suspects: readonly string[]): void;
  /** Tests. */
  readonly answers?: typeof hostAnswers;
}

interface Doubted {
  readonly sinceMs: number;
  /** By reporter: when it said so last. */
  readonly reports: Map<string, number>;
  isMissed: boolean;
}

export class Suspicions {
  readonly #options: SuspicionsOptions;
  readonly #doubted = new Map<string, Doubted>();
  /** Nodes that count themselves among the unreachable: when they said so last. */
  readonly #withoutLink = new Map<string, number>();
  #suspects: readonly string[] = [];
  #looking = false;

  constructor(options: SuspicionsOptions) {
    this.#options = options;
  }

  get suspects(): readonly string[] {
    return this.#suspects;
  }

  /** Nodes that other nodes do not reach, or whose own link is down, whether this master reaches them or not. */
  get cutOff(): ReadonlySet<string> {
    if (this.#doubted.size === 0 && this.#withoutLink.size === 0) return new Set();
    const reporters = new Map([...this.#doubted].map(([name, { reports }]) => [name, new Set(reports.keys())]));
    const nodes = cutOff(reporters, new Ring(this.#options.nodes().map(({ name }) => name)));
    const oldestMs = this.#options.clock.monotonicMs() - reportLifeMs;
    for (const [name, saidMs] of this.#withoutLink)
      if (saidMs >= oldestMs) nodes.add(name);
      else this.#withoutLink.delete(name);
    return nodes;
  }

  /** What a node's heartbeat says. */
  reported(reporter: string, unreachable: readonly string[]): void {
    const { clock, signal } = this.#options;
    const nowMs = clock.monotonicMs();
    if (unreachable.includes(reporter)) this.#withoutLink.set(reporter, nowMs);
    else this.#withoutLink.delete(reporter);
    for (const [node, { reports }] of this.#doubted) if (!unreachable.includes(node)) reports.delete(reporter);
    for (const node of unreachable.slice(0, watchedByEach)) {
      if (node === reporter || (!this.#doubted.has(node) && this.#doubted.size >= maxDoubts)) continue;
      const doubted = this.#doubted.get(node) ?? { sinceMs: nowMs, reports: new Map(), isMissed: false };
      doubted.reports.set(reporter, nowMs);
      this.#doubted.set(node, doubted);
    }
    if (this.#doubted.size > 0 && !this.#looking && !signal.aborted) void this.#look();
  }

  /** Until nobody is doubted any more. */
  async #look(): Promise<void> {
    const { clock, nodes, signal, answers = hostAnswers } = this.#options;
    this.#looking = true;
    while (this.#doubted.size > 0 && !signal.aborted) {
      const known = new Map(nodes().map((node) => [node.name, node]));
      const pause = new Promise<void>((resolve) => clock.setTimer(suspicionProbeMs, resolve));
      this.#forgetOld(known);
      await Promise.all(
        [...this.#doubted].map(async ([name, doubted]) => {
          const { host, port } = known.get(name)!;
          doubted.isMissed = !(await answers(host, port, suspicionProbeMs));
        }),
      );
      this.#judge(known.keys());
      await pause;
    }
    this.#looking = false;
  }

  #forgetOld(known: ReadonlyMap<string, Neighbour>): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [name, { reports }] of this.#doubted) {
      for (const [reporter, saidMs] of reports) if (nowMs - saidMs > reportLifeMs) reports.delete(reporter);
      if (reports.size === 0 || !known.has(name)) this.#doubted.delete(name);
    }
  }

  #judge(known: Iterable<string>): void {
    const { clock, logger, heardMs, onChange, signal } = this.#options;
    const nowMs = clock.monotonicMs();
    const doubts = new Map<string, Doubt>();
    for (const [name, { sinceMs, reports, isMissed }] of this.#doubted)
      if (reports.size > 0)
        doubts.set(name, {
          reporters: new Set(reports.keys()),
          ageMs: nowMs - sinceMs,
          isMissed,
          heardMs: heardMs(name),
        });
    const silenceMs = (this.#options.heartbeatMs?.() ?? heartbeatIntervalMs) + heartbeatDelayMs;
    const next = suspects(doubts, new Ring(known), silenceMs);
    if (signal.aborted || next.join() === this.#suspects.join()) return;
    logger.info({ suspects: next, before: this.#suspects }, 'nodes that new connections should avoid');
    this.#suspects = next;
    onChange(next);
  }
}
