/**
 * Objects by `namespace/name`, with secondary indexes that stay exact through every put and remove.
 * Objects are shared with all readers and must not be changed.
 */

import type { TypedObject } from '../api/types.ts';
import { assert } from '../lib/assert.ts';
import type { ObjectKey } from './types.ts';

/** Returns the index values of an object. An empty array leaves it out of the index. */
export type Indexer<T> = (object: T) => readonly string[];

/** Returns `namespace/name`, or `name` for a cluster-scoped object. Work queues use the same key. */
export function keyOf(object: TypedObject): string {
  const { namespace, name } = object.metadata ?? {};
  return namespace ? `${namespace}/${name}` : (name ?? '');
}

/** The inverse of {@link keyOf}. */
export function parseKey(key: string): ObjectKey {
  const slash = key.indexOf('/');
  return slash < 0 ? { name: key } : { namespace: key.slice(0, slash), name: key.slice(slash + 1) };
}

interface Index<T> {
  readonly indexer: Indexer<T>;
  readonly keysByValue: Map<string, Keys>;
}

/**
 * A single key is stored as a string: most values, such as a UID, match only one object, and a Set takes much more
 * memory.
 */
type Keys = string | Set<string>;

export class ObjectCache<T extends TypedObject> {
  readonly #objects = new Map<string, T>();
  readonly #indexes = new Map<string, Index<T>>();

  constructor(indexers: Readonly<Record<string, Indexer<T>>> = {}) {
    this.addIndexer('namespace', (object) => [object.metadata?.namespace ?? '']);
    for (const [name, indexer] of Object.entries(indexers)) this.addIndexer(name, indexer);
  }

  /** Adds an index and builds it over the cached objects. If the name is already taken, the existing indexer stays. */
  addIndexer(name: string, indexer: Indexer<T>): void {
    if (this.#indexes.has(name)) return;
    const index = { indexer, keysByValue: new Map<string, Keys>() };
    this.#indexes.set(name, index);
    for (const [key, object] of this.#objects) addTo(index, key, indexer(object));
  }

  get size(): number {
    return this.#objects.size;
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  list(): T[] {
    return [...this.#objects.values()];
  }

  keys(): IterableIterator<string> {
    return this.#objects.keys();
  }

  /** Returns the objects with this index value, in no particular order. */
  byIndex(name: string, value: string): T[] {
    const index = this.#indexes.get(name);
    assert(index, 'no such index in this cache', { name });
    // Fast path: an owner lookup queries the caches of all kinds, and most are empty.
    const keys = this.#objects.size > 0 ? index.keysByValue.get(value) : undefined;
    if (keys === undefined) return [];
    if (typeof keys === 'string') return [this.#objects.get(keys)!];
    const result: T[] = [];
    for (const key of keys) result.push(this.#objects.get(key)!);
    return result;
  }

  countByIndex(name: string, value: string): number {
    const keys = this.#indexes.get(name)?.keysByValue.get(value);
    return typeof keys === 'string' ? 1 : (keys?.size ?? 0);
  }

  /** Stores the object and returns its previous state, if any. */
  put(object: T): T | undefined {
    const key = keyOf(object);
    const old = this.#objects.get(key);
    for (const index of this.#indexes.values()) {
      const values = index.indexer(object);
      const before = old ? index.indexer(old) : [];
      // Most updates do not change any indexed value.
      if (before.length === values.length && values.every((value, at) => value === before[at])) continue;
      removeFrom(index, key, before);
      addTo(index, key, values);
    }
    this.#objects.set(key, object);
    return old;
  }

  remove(key: string): T | undefined {
    const old = this.#objects.get(key);
    if (!old) return undefined;
    for (const index of this.#indexes.values()) removeFrom(index, key, index.indexer(old));
    this.#objects.delete(key);
    return old;
  }
}

function addTo<T>({ keysByValue }: Index<T>, key: string, values: readonly string[]): void {
  for (const value of values) {
    const keys = keysByValue.get(value);
    if (keys === undefined) keysByValue.set(value, key);
    else if (typeof keys !== 'string') keys.add(key);
    else if (keys !== key) keysByValue.set(value, new Set([keys, key]));
  }
}

function removeFrom<T>({ keysByValue }: Index<T>, key: string, values: readonly string[]): void {
  for (const value of values) {
    const keys = keysByValue.get(value);
    if (keys === undefined) continue;
    if (typeof keys === 'string') {
      if (keys === key) keysByValue.delete(value);
      continue;
    }
    keys.delete(key);
    if (keys.size === 0) keysByValue.delete(value);
  }
}
