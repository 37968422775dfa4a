/**
 * Which masters this agent knows: what one of them said last, kept over restarts, and behind that what the configuration names. So masters may come, go and
 * move without anybody's doing, and an agent whose list has become wrong still has the addresses that somebody wrote down.
 */
import { createHash } from 'node:crypto';
import { readKept, writeKept } from '../../lib/fs/state-file.ts';
import type { Logger } from '../../lib/logger.ts';

export class MasterList {
  #configured: readonly string[];
  #told: readonly string[] = [];
  readonly #file: string | undefined;
  readonly #logger: Logger | undefined;
  readonly #listeners = new Set<() => void>();

  /** Without a file nothing is kept. */
  constructor(configured: readonly string[], file?: string, logger?: Logger) {
    this.#configured = configured;
    this.#file = file;
    this.#logger = logger;
    const kept = file === undefined ? undefined : readKept(file);
    if (isList(kept)) this.#told = kept;
  }

  static of(masters: readonly string[] | MasterList): MasterList {
    return masters instanceof MasterList ? masters : new MasterList(masters);
  }

  /** In the order in which a node tries them: the same each time, different between nodes, so that their sessions are spread. */
  orderFor(nodeName: string): string[] {
    const spare = this.#configured.filter((address) => !this.#told.includes(address));
    return [...masterOrder(this.#told, nodeName), ...masterOrder(spare, nodeName)];
  }

  /** Without configured addresses of masters that have left. */
  get current(): readonly string[] {
    return this.#told.length > 0 ? this.#told : this.#configured;
  }

  /** As a master says. */
  learn(addresses: readonly string[]): void {
    const told = addresses.toSorted();
    if (told.length === 0 || same(told, this.#told)) return;
    this.#told = told;
    this.#logger?.info({ masters: told }, 'these are the masters now');
    try {
      if (this.#file !== undefined) writeKept(this.#file, told);
    } catch (error) {
      this.#logger?.warn(
        { reason: (error as Error).message },
        'the list of masters could not be kept for the next start',
      );
    }
    this.#tell();
  }

  /** As the configuration says from now on. */
  configure(addresses: readonly string[]): void {
    if (same(addresses, this.#configured)) return;
    this.#configured = addresses;
    this.#tell();
  }

  /** Until what is returned is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }
}

/** The same for a node each time, different between nodes: spreads the sessions over the masters. */
export function masterOrder(masters: readonly string[], nodeName: string): string[] {
  const rank = (address: string) => createHash('sha256').update(`${nodeName}\0${address}`).digest('hex');
  // Not by localeCompare, which loads a language's rules: 3 MiB.
  return masters.toSorted((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

function same(one: readonly string[], other: readonly string[]): boolean {
  return one.length === other.length && one.every((address, index) => address === other[index]);
}

function isList(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((address) => typeof address === 'string' && /:\d+$/.test(address));
}
