/**
 * Tracks the estimated memory cost of all API objects in this replica, and their count and size by kind. A watch keeps
 * it current. No value is decoded.
 */
import { lacksPrevious } from '../../store/lacks-previous.ts';
import { type KeyValue, prefixEnd, type Store } from '../../store/types.ts';
import { type Cost, kindOfKey, objectCost, objectsPrefix } from './object-cost.ts';

const pageSize = 10_000;
const end = prefixEnd(objectsPrefix);

export interface KindUsage {
  count: number;
  /** The size of the keys and their current values. */
  bytes: number;
}

export class ObjectCensus implements Cost {
  heapBytes = 0;
  spilledBytes = 0;
  /** Keyed by `group/resource`. */
  readonly kinds = new Map<string, KindUsage>();

  follow(store: Pick<Store, 'range' | 'watch'>): void {
    this.heapBytes = 0;
    this.spilledBytes = 0;
    this.kinds.clear();
    for (let key: string | undefined = objectsPrefix; key !== undefined; ) {
      const { items }: { items: readonly KeyValue[] } = store.range({ key, end, limit: pageSize, uncounted: true });
      for (const item of items) this.#count(item, 1);
      key = items.length === pageSize ? `${items.at(-1)!.key}\0` : undefined;
    }
    const recount = () => queueMicrotask(() => this.follow(store));
    const watch = store.watch(
      { key: objectsPrefix, end },
      {
        onEvents: (events) => {
          if (events.some(lacksPrevious)) {
            watch.cancel();
            return recount();
          }
          for (const { type, current, previous } of events) {
            if (previous) this.#count(previous, -1);
            if (type === 'put') this.#count(current, 1);
          }
        },
        // Counts again from scratch when the watch closes, for example because a snapshot replaces the state.
        onClose: recount,
      },
    );
  }

  #count(item: KeyValue, sign: 1 | -1): void {
    const valueBytes = item.length ?? item.value.length;
    const { heapBytes, spilledBytes } = objectCost(item.key, valueBytes);
    this.heapBytes += sign * heapBytes;
    this.spilledBytes += sign * spilledBytes;
    const kind = kindOfKey(item.key);
    const usage = this.kinds.get(kind) ?? { count: 0, bytes: 0 };
    usage.count += sign;
    usage.bytes += sign * (item.key.length + valueBytes);
    if (usage.count === 0) this.kinds.delete(kind);
    else this.kinds.set(kind, usage);
  }
}
