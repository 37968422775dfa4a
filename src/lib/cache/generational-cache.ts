/**
 * A cache in two generations: once the younger one has half of the budget it becomes the older one, and what was older and has not been asked for
 * since is forgotten. So a hit changes nothing, or moves its value to the younger one.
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

  /** `bytes`: what it counts for. */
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
