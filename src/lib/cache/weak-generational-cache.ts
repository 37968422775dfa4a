interface Kept<V> {
  value: V | undefined;
  readonly bytes: number;
  isYoung: boolean;
}

/**
 * Like {@link GenerationalCache}, but holds its keys weakly. The value of a collected key stays in memory until its
 * generation is evicted.
 */
export class WeakGenerationalCache<K extends WeakKey, V> {
  readonly #budgetBytes: number;
  readonly #entries = new WeakMap<K, Kept<V>>();
  #younger: Kept<V>[] = [];
  #older: Kept<V>[] = [];
  #youngerBytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  get(key: K): V | undefined {
    const kept = this.#entries.get(key);
    if (kept?.value === undefined || kept.isYoung) return kept?.value;
    const { value, bytes } = kept;
    this.set(key, value, bytes);
    return value;
  }

  /** `bytes` is the size charged to the budget. */
  set(key: K, value: V, bytes: number): void {
    if (this.#youngerBytes >= this.#budgetBytes / 2) this.#age();
    const before = this.#entries.get(key);
    if (before) before.value = undefined;
    const kept = { value, bytes, isYoung: true };
    this.#entries.set(key, kept);
    this.#younger.push(kept);
    this.#youngerBytes += bytes;
  }

  #age(): void {
    for (const kept of this.#older) kept.value = undefined;
    for (const kept of this.#younger) kept.isYoung = false;
    this.#older = this.#younger;
    this.#younger = [];
    this.#youngerBytes = 0;
  }
}
