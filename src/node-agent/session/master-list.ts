/**
 * The masters that this agent knows: the list last received from a master, which is persisted, followed by the
 * configured addresses. Masters can thus be added, removed and moved without reconfiguring agents, and an agent with a
 * stale list can still fall back on its configuration.
 */
import { createHash } from 'node:crypto';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { Logger } from '../../lib/logger.ts';

export class MasterList {
  #configured: readonly string[];
  #learned: readonly string[] = [];
  readonly #file: string | undefined;
  readonly #logger: Logger | undefined;
  readonly #listeners = new Set<() => void>();

  /** Without `file`, the learned list is not persisted. */
  constructor(configured: readonly string[], file?: string, logger?: Logger) {
    this.#configured = configured;
    this.#file = file;
    this.#logger = logger;
    const kept = file === undefined ? undefined : readKept(file);
    if (isList(kept)) this.#learned = kept;
  }

  static of(masters: readonly string[] | MasterList): MasterList {
    return masters instanceof MasterList ? masters : new MasterList(masters);
  }

  /**
   * Returns the masters in the order in which a node tries them. The order is stable per node and differs between
   * nodes, which spreads their sessions.
   */
  orderFor(nodeName: string): string[] {
    const spare = this.#configured.filter((address) => !this.#learned.includes(address));
    return [...masterOrder(this.#learned, nodeName), ...masterOrder(spare, nodeName)];
  }

  /** The list last received from a master, or the configured addresses if none has been received. */
  get current(): readonly string[] {
    return this.#learned.length > 0 ? this.#learned : this.#configured;
  }

  /** Stores the list that a master sent. An empty list is ignored. */
  learn(addresses: readonly string[]): void {
    const told = addresses.toSorted();
    if (told.length === 0 || same(told, this.#learned)) return;
    this.#learned = told;
    this.#logger?.info({ masters: told }, 'the list of masters changed');
    try {
      if (this.#file !== undefined) writeKept(this.#file, told);
    } catch (error) {
      this.#logger?.warn(
        { reason: (error as Error).message },
        'the list of masters could not be saved for the next start',
      );
    }
    this.#notify();
  }

  /** Replaces the configured addresses. */
  configure(addresses: readonly string[]): void {
    if (same(addresses, this.#configured)) return;
    this.#configured = addresses;
    this.#notify();
  }

  /** Returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #notify(): void {
    for (const listener of this.#listeners) listener();
  }
}

/** Orders masters stably per node and differently between nodes, which spreads the sessions over them. */
export function masterOrder(masters: readonly string[], nodeName: string): string[] {
  const rank = (address: string) => createHash('sha256').update(`${nodeName}\0${address}`).digest('hex');
  // Avoids localeCompare, which loads 3 MiB of collation data.
  return masters.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

function same(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((address, index) => address === other[index]);
}

function isList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((address) => typeof address === 'string' && /:\d+$/.test(address));
}
