/**
 * A cache with two generations. When the younger generation reaches half of the budget, it replaces the older one,
 * whose entries are evicted. A hit in the older generation promotes the entry; a hit in the younger one changes
 * nothing.
 */
export class GenerationalCache<K, V> {
  readonly #budgetBytes: number;
  #younger = new Map<K, Kept<V>>();
  #older = new Map<K, Kept<V>>();
  #youngerBytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  get(key: K): V | undefined {
    const young = this.#younger.get(key);
    if (young) return young.value;
    const old = this.#older.get(key);
    if (old) this.set(key, old.value, old.bytes);
    return old?.value;
  }

  /** `bytes` is the size charged to the budget. */
  set(key: K, value: V, bytes: number): void {
    if (this.#youngerBytes >= this.#budgetBytes / 2) {
      this.#older = this.#younger;
      this.#younger = new Map();
      this.#youngerBytes = 0;
    }
    this.#youngerBytes += bytes - (this.#younger.get(key)?.bytes ?? 0);
    this.#younger.set(key, { value, bytes });
  }

  clear(): void {
    this.#younger = new Map();
    this.#older = new Map();
    this.#youngerBytes = 0;
  }
}

interface Kept<V> {
  readonly value: V;
  readonly bytes: number;
}
