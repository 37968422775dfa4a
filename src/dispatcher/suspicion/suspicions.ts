/**
 * Detects nodes that have probably just died, long before they become NotReady. When neighbors report a node as
 * unreachable, this master probes it until the reports stop. Every master receives the same heartbeats and informs its
 * own agents; nothing is written to the store.
 */

import { sleep } from '../../lib/async/sleep.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { hostAnswers } from '../../lib/net/host-reachable.ts';
import { type Neighbour, Ring, watchedByEach } from '../../network/neighbours.ts';
import { heartbeatIntervalMs, maxDoubts, reportLifeMs, suspicionProbeMs } from '../limits.ts';
import { cutOff, type Doubt, suspects } from './judge.ts';

/** How late a heartbeat may be before the node counts as silent. */
const heartbeatDelayMs = 500;

export interface SuspicionsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Returns all nodes that publish an agent address. */
  nodes(): readonly Neighbour[];
  /** Returns the milliseconds since this master heard from the node, or a negative number for never. */
  heardMs(node: string): number;
  /** Returns the current heartbeat interval. Default: `heartbeatIntervalMs`. */
  heartbeatMs?(): number;
  /** Called when the set of nodes to avoid changes. */
  onChange(suspects: readonly string[]): void;
  /** Replaces the probe in tests. */
  readonly answers?: typeof hostAnswers;
}

interface Doubted {
  readonly sinceMs: number;
  /** The time of each reporter's last report. */
  readonly reports: Map<string, number>;
  isMissed: boolean;
}

export class Suspicions {
  readonly #options: SuspicionsOptions;
  readonly #doubted = new Map<string, Doubted>();
  /** Nodes that report their own link as down, with the time of the last such report. */
  readonly #withoutLink = new Map<string, number>();
  #suspects: readonly string[] = [];
  #looking = false;

  constructor(options: SuspicionsOptions) {
    this.#options = options;
  }

  get suspects(): readonly string[] {
    return this.#suspects;
  }

  /**
   * The nodes that most of their watchers cannot reach, or whose own link is down, even if this master can reach them.
   */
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

  /**
   * Records the nodes that one heartbeat reports as unreachable, replacing the reporter's earlier reports. A reporter
   * that lists itself means that its own link is down.
   */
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

  /** Probes the reported nodes repeatedly until no reports remain. */
  async #look(): Promise<void> {
    const { clock, nodes, signal, answers = hostAnswers } = this.#options;
    this.#looking = true;
    while (this.#doubted.size > 0 && !signal.aborted) {
      const known = new Map(nodes().map((node) => [node.name, node]));
      const pause = sleep(suspicionProbeMs, { clock });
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
    logger.info(
      { suspects: next, before: this.#suspects },
      'the set of suspect nodes, which new connections avoid, has changed',
    );
    this.#suspects = next;
    onChange(next);
  }
}
