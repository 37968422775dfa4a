/**
 * Chooses the backend for the next connection, without I/O or timers. It prefers, in this order: healthy, not slow, not
 * spare, fewest open connections, least recently chosen. Unhealthy backends are a last resort, because a health check
 * can lag behind a master's start.
 */

export interface BackendState {
  readonly name: string;
  readonly healthy: boolean;
  readonly connections: number;
}

interface Entry {
  readonly name: string;
  healthy: boolean;
  /** Whether the backend's health check is overdue, for example because it is busy or frozen. */
  slow: boolean;
  spare: boolean;
  connections: number;
  /** The value of the choice counter when the backend was last chosen. */
  chosenAt: number;
}

export class Balancer {
  readonly #entries: Map<string, Entry>;
  #choices = 0;

  /** Every backend starts as unhealthy. */
  constructor(names: readonly string[]) {
    if (names.length === 0) throw new RangeError('load balancer: no backend is configured');
    this.#entries = new Map(names.map((name) => [name, newEntry(name)]));
    if (this.#entries.size !== names.length) {
      throw new RangeError(`load balancer: backend names must be unique, but they are: ${names.join(', ')}`);
    }
  }

  /**
   * Replaces the set of backends. New ones start as unhealthy, and removed ones get no new connections. The backends in
   * `spare` rank after others of the same health and speed.
   */
  setNames(names: readonly string[], spare: ReadonlySet<string> = new Set()): void {
    for (const name of this.#entries.keys()) if (!names.includes(name)) this.#entries.delete(name);
    for (const name of names) {
      const entry = this.#entries.get(name) ?? newEntry(name);
      entry.spare = spare.has(name);
      this.#entries.set(name, entry);
    }
  }

  /** Returns the best backend that is not in `tried` and marks it as chosen. Returns undefined if all were tried. */
  choose(tried: ReadonlySet<string> = new Set()): string | undefined {
    let best: Entry | undefined;
    for (const entry of this.#entries.values()) {
      if (!tried.has(entry.name) && (best === undefined || comesBefore(entry, best))) best = entry;
    }
    if (best) best.chosenAt = ++this.#choices;
    return best?.name;
  }

  /** Returns true if the backend's health changed. */
  setHealthy(name: string, healthy: boolean): boolean {
    const entry = this.#entries.get(name);
    if (!entry) return false;
    const changed = entry.healthy !== healthy;
    entry.healthy = healthy;
    return changed;
  }

  setSlow(name: string, slow: boolean): void {
    const entry = this.#entries.get(name);
    if (entry) entry.slow = slow;
  }

  opened(name: string): void {
    this.#entry(name).connections++;
  }

  closed(name: string): void {
    const entry = this.#entries.get(name);
    // The backend may have been removed while the connection was open.
    if (entry) entry.connections = Math.max(0, entry.connections - 1);
  }

  state(): BackendState[] {
    return [...this.#entries.values()].map(({ name, healthy, connections }) => ({ name, healthy, connections }));
  }

  #entry(name: string): Entry {
    const entry = this.#entries.get(name);
    if (!entry) throw new RangeError(`load balancer: no backend is named "${name}"`);
    return entry;
  }
}

function newEntry(name: string): Entry {
  return { name, healthy: false, slow: false, spare: false, connections: 0, chosenAt: 0 };
}

function comesBefore(a: Entry, b: Entry): boolean {
  if (a.healthy !== b.healthy) return a.healthy;
  if (a.slow !== b.slow) return b.slow;
  if (a.spare !== b.spare) return b.spare;
  if (a.connections !== b.connections) return a.connections < b.connections;
  return a.chosenAt < b.chosenAt;
}
