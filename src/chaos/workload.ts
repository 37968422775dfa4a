/**
 * The clients of a chaos run. Each sends one request at a time, at a steady mean rate, to a few shared keys. A key is
 * deleted and replaced after a fixed number of operations, so that histories are quick to check and the store does not
 * grow.
 */

import { sleep } from '../lib/async/sleep.ts';
import { Prng } from '../lib/prng.ts';
import type { History } from './history.ts';
import type { Held, RegisterStore, Request, StoreAccess } from './types.ts';

export interface WorkloadOptions {
  readonly access: StoreAccess;
  readonly history: History;
  readonly clients: number;
  /** The total rate of all clients. */
  readonly operationsPerSecond: number;
  readonly seed: number;
}

const keysInUse = 8;
const operationsPerKey = 150;
/** The percentage of each operation type. The remaining operations are lists. */
const shares = { read: 38, 'compare-and-set': 22, update: 18, create: 10, delete: 3 } as const;
/** The pause after a failed request, which prevents a busy loop. */
const refusedPauseMs = 50;

interface Key {
  readonly name: string;
  operations: number;
  retiring: boolean;
}

export class Workload {
  readonly #options: WorkloadOptions;
  readonly #stores: RegisterStore[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #keys: Key[] = [];
  #nextKey = 0;
  #nextValue = 0;
  #stopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    for (let i = 0; i < keysInUse; i++) this.#keys.push(this.#freshKey());
  }

  start(): void {
    const { access, clients, seed } = this.#options;
    for (let index = 0; index < clients; index++) {
      const store = access.open(index);
      this.#stores.push(store);
      this.#running.push(this.#client(`c${index}`, store, new Prng(seed + index + 1)));
    }
  }

  /** Stops the clients and waits for the operations in progress. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await Promise.all(this.#running);
    for (const store of this.#stores) store.close();
  }

  /** Reads every key in use once more, through every endpoint. */
  async readAll(): Promise<void> {
    const { access, history } = this.#options;
    const stores = access.openEach();
    await Promise.all(
      stores.flatMap((store) => [
        history.list(store),
        ...this.#keys.map(({ name }) => history.perform(store, `final ${store.via}`, name, { type: 'read' })),
      ]),
    );
    for (const store of stores) store.close();
  }

  async #client(name: string, store: RegisterStore, prng: Prng): Promise<void> {
    const { clients, operationsPerSecond } = this.#options;
    const pauseMs = (clients * 1000) / operationsPerSecond;
    const seen = new Map<string, Held>();
    let dueMs = performance.now() + prng.float() * pauseMs;
    while (!this.#stopped) {
      await sleep(dueMs - performance.now());
      // Schedules the next operation. After a slow response, missed operations are skipped instead of being sent in a
      // burst.
      dueMs = Math.max(dueMs, performance.now() - pauseMs) + pauseMs * (0.5 + prng.float());
      const answered = await this.#step(name, store, prng, seen);
      if (!answered) await sleep(refusedPauseMs);
    }
  }

  /**
   * Performs one operation, or retires a key that has had its share of operations. Returns false if the operation was
   * refused or its outcome is unknown.
   */
  async #step(client: string, store: RegisterStore, prng: Prng, seen: Map<string, Held>): Promise<boolean> {
    const { history } = this.#options;
    const slot = prng.integer(0, keysInUse - 1);
    const key = this.#keys[slot]!;
    if (++key.operations > operationsPerKey && !key.retiring) {
      key.retiring = true;
      this.#keys[slot] = this.#freshKey();
      await this.#retire(client, store, key);
      return true;
    }
    const request = this.#choose(prng, seen.get(key.name));
    if (!request) {
      const listing = await history.list(store);
      for (const [name, held] of listing?.items ?? []) seen.set(name, held);
      return listing !== undefined;
    }
    const reply = await history.perform(store, client, key.name, request);
    if (reply?.held) seen.set(key.name, reply.held);
    else if (reply) seen.delete(key.name);
    if (seen.size > 4 * keysInUse) seen.delete(seen.keys().next().value!);
    return reply !== undefined;
  }

  /** Picks the next request at random. Undefined means a list. */
  #choose(prng: Prng, held: Held | undefined): Request | undefined {
    let share = prng.integer(0, 99);
    for (const [type, size] of Object.entries(shares) as [keyof typeof shares, number][]) {
      share -= size;
      if (share >= 0) continue;
      if (type === 'read' || type === 'delete') return { type };
      const value = `v${this.#nextValue++}`;
      if (type !== 'compare-and-set') return { type, value };
      return held ? { type, expected: held, value } : { type: 'create', value };
    }
    return undefined;
  }

  /** Reads the key once more, then repeats its deletion until the store answers it or the workload stops. */
  async #retire(client: string, store: RegisterStore, { name }: Key): Promise<void> {
    const { history } = this.#options;
    await history.perform(store, client, name, { type: 'read' });
    while (!this.#stopped && !(await history.perform(store, client, name, { type: 'delete' })))
      await sleep(refusedPauseMs);
  }

  #freshKey(): Key {
    return { name: `key-${this.#nextKey++}`, operations: 0, retiring: false };
  }
}
