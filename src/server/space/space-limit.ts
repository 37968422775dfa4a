/**
 * Refuses most writes that add data once the store is at its quota, or the objects would not fit into a leader's
 * memory. admit-write.ts defines the exceptions.
 */
import type { Quota } from '../../store/quota.ts';
import type { Store, StoreUsage, Transaction } from '../../store/types.ts';
import { isAdmittedWhenFull } from './admit-write.ts';
import { largestKinds, spaceRemedy } from './describe-space.ts';
import { ObjectCensus } from './object-census.ts';

/**
 * Process memory per live heap byte. The heap also holds garbage, and a new leader decodes its lists while it still
 * holds the old objects.
 */
export const memoryPerHeapByte = 2;
/**
 * Process memory per byte of stored values. A follower that installs a snapshot holds two states, and garbage adds half
 * as much again.
 */
const memoryPerValueByte = 3;
/** `status` and `doctor` warn once usage reaches this fraction of the quota or of the memory limit. */
const warningLoad = 0.8;
/**
 * The memory load up to which controllers may still create pods. It is below `reserveLoad`, because a master that
 * exceeds its memory is killed.
 */
const podMemoryLoad = 1.1;

export interface MemoryLimits {
  /** The share of the process's memory that the state may use, in bytes. */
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
    const stored = (key: string) => this.#store?.get(key)?.value;
    if (isAdmittedWhenFull(transaction, load, stored, memoryLoad < podMemoryLoad)) return undefined;
    return `${this.#describe(usage)}. ${spaceRemedy}`;
  };

  /**
   * Returns the warning for `status` and `doctor`, or undefined if the load is below {@link warningLoad} and the store
   * has no alarm.
   */
  warning(usage: StoreUsage): string | undefined {
    if (this.#load(usage) < warningLoad && !usage.alarm) return undefined;
    const state = this.isFull(usage) ? 'store full, so creates are refused' : 'store nearly full';
    return `${state}: ${this.#describe(usage)}`;
  }

  isFull(usage: StoreUsage): boolean {
    return this.#load(usage) >= 1 || Boolean(usage.alarm);
  }

  #load(usage: StoreUsage): number {
    return Math.max(this.memoryLoad(usage), usage.bytes / usage.quotaBytes);
  }

  #describe(usage: StoreUsage): string {
    const { bytes, quotaBytes, keys } = usage;
    const memoryLoad = this.memoryLoad(usage);
    const percent = (load: number) => `${Math.floor(load * 100)}%`;
    // An alarm below the byte quota comes from the store's heap limit.
    const isHeapFull = usage.alarm !== undefined && bytes < quotaBytes && memoryLoad < 1;
    const limit = isHeapFull
      ? `the store's ${keys} keys and their history fill its share of the heap`
      : memoryLoad > bytes / quotaBytes
        ? `the cluster's ${keys} objects need ${percent(memoryLoad)} of the memory that this master has for them`
        : `the store holds ${bytes} bytes of the ${quotaBytes} it may hold (${percent(bytes / quotaBytes)})`;
    return `${limit}; the largest kinds are ${largestKinds(this.#census.kinds, usage)}`;
  }
}
