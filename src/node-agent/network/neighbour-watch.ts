/**
 * Probes this node's few ring neighbors, and reports those that it cannot reach. The masters decide what to do about
 * them.
 */
import type { Clock } from '../../lib/clock.ts';
import { hostAnswers } from '../../lib/net/host-reachable.ts';
import { type Neighbour, neighbourOf, Ring } from '../../network/neighbours.ts';
import type { NetworkView } from '../../network/view.ts';

const intervalMs = 300;
/** The number of consecutive missed probes after which a node counts as unreachable. */
const maxMissed = 2;

export interface NeighbourWatchOptions {
  readonly nodeName: string;
  readonly view: NetworkView;
  readonly clock: Clock;
  /** Called with all unreachable neighbors whenever that set changes. */
  onChange(unreachable: readonly string[]): void;
  /** Overridden in tests. */
  readonly answers?: typeof hostAnswers;
}

export class NeighbourWatch {
  readonly #options: NeighbourWatchOptions;
  readonly #missed = new Map<string, number>();
  readonly #unsubscribe: () => void;
  #watched: readonly Neighbour[] | undefined;
  #reported: readonly string[] = [];
  #stopped = false;
  #cancelTimer: (() => void) | undefined;

  constructor(options: NeighbourWatchOptions) {
    this.#options = options;
    this.#unsubscribe = options.view.subscribe((changes) => {
      if (changes.some(({ resource }) => resource === 'nodes')) this.#watched = undefined;
    });
    void this.#run();
  }

  stop(): void {
    this.#stopped = true;
    this.#unsubscribe();
    this.#cancelTimer?.();
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    while (!this.#stopped) {
      const pause = new Promise<void>((resolve) => {
        this.#cancelTimer = clock.setTimer(intervalMs, resolve);
      });
      await this.#round();
      await pause;
    }
  }

  async #round(): Promise<void> {
    const { answers = hostAnswers, onChange } = this.#options;
    this.#watched ??= this.#choose();
    const watched = this.#watched;
    const there = await Promise.all(watched.map(({ host, port }) => answers(host, port, intervalMs)));
    for (const name of this.#missed.keys()) if (!watched.some((node) => node.name === name)) this.#missed.delete(name);
    watched.forEach(({ name }, i) => {
      if (there[i]) this.#missed.delete(name);
      else this.#missed.set(name, (this.#missed.get(name) ?? 0) + 1);
    });
    const unreachable = [...this.#missed].flatMap(([name, missed]) => (missed >= maxMissed ? [name] : [])).sort();
    if (this.#stopped || unreachable.join() === this.#reported.join()) return;
    this.#reported = unreachable;
    onChange(unreachable);
  }

  #choose(): Neighbour[] {
    const { nodeName, view } = this.#options;
    const known = new Map<string, Neighbour>();
    for (const node of view.nodes.values()) {
      const neighbour = neighbourOf(node);
      if (neighbour) known.set(neighbour.name, neighbour);
    }
    return new Ring(known.keys()).watched(nodeName).map((name) => known.get(name)!);
  }
}
