/** Refuses writes that add data once the store is at its quota, or the objects would not fit into a leader's memory. */
import { alarmReason, type Quota } from '../../store/quota.ts';
import type { Store, StoreUsage, Transaction } from '../../store/types.ts';
import { isAdmittedWhenFull } from './admit-write.ts';
import { ObjectCensus } from './object-census.ts';

/** The heap holds garbage too, and a new leader decodes its lists while it still has the old objects. */
export const memoryPerHeapByte = 2;
/** A follower that installs a snapshot holds two states, and garbage adds half. */
const memoryPerValueByte = 3;

export interface MemoryLimits {
  /** What the state may take of the process's memory. */
  readonly memoryBytes: number;
  readonly heapBytes: number;
}

export class SpaceLimit {
  readonly #limits: MemoryLimits;
  readonly #census = new ObjectCensus();
  #store: Pick<Store, 'get'> | undefined;

  constructor(limits: MemoryLimits) {
    this.#limits = limits;
  }

  follow(store: Pick<Store, 'get' | 'range' | 'watch'>): void {
    this.#store = store;
    this.#census.follow(store);
  }

  /** The estimated memory of the state, relative to its limit. */
  memoryLoad({ liveBytes }: StoreUsage): number {
    const { heapBytes, spilledBytes } = this.#census;
    const memoryBytes = heapBytes * memoryPerHeapByte + (liveBytes - spilledBytes) * memoryPerValueByte;
    return Math.max(memoryBytes / this.#limits.memoryBytes, heapBytes / this.#limits.heapBytes);
  }

  readonly refusal: NonNullable<Quota['refusal']> = (transaction: Transaction, usage: StoreUsage) => {
    const memoryLoad = this.memoryLoad(usage);
    if (!usage.alarm && memoryLoad < 1) return undefined;
    const load = Math.max(memoryLoad, usage.bytes / usage.quotaBytes);
    if (isAdmittedWhenFull(transaction, load, (key) => this.#store?.get(key)?.value)) return undefined;
    return (
      alarmReason(usage) ??
      `the cluster's ${usage.keys} objects need ${Math.floor(memoryLoad * 100)}% of the memory that this master has for them: delete objects, or give the masters more memory`
    );
  };
}
