/**
 * Stores unsaved edits. They survive navigation, and also a reload unless they are memory-only or session storage
 * cannot be written.
 */
import { signal } from '@preact/signals';

export interface DraftOptions {
  /** Keeps the draft out of session storage. Browsers may write that to disk, so secret values must not go there. */
  readonly isMemoryOnly?: boolean;
}

export type DraftStorage = Pick<Storage, 'getItem' | 'setItem' | 'removeItem'>;

export class DraftStore {
  readonly #storage: DraftStorage | undefined;
  readonly #item: string;
  readonly #drafts = signal<ReadonlyMap<string, unknown>>(new Map());
  readonly #memoryOnly = new Set<string>();
  #isStored = true;

  constructor(storage: DraftStorage | undefined, user: string) {
    this.#storage = storage;
    this.#item = `trimast-drafts-v1/${user}`;
    try {
      this.#drafts.value = new Map(JSON.parse(storage?.getItem(this.#item) ?? '[]'));
    } catch {
      // Unreadable drafts are overwritten by the next edit.
    }
  }

  get keys(): string[] {
    return [...this.#drafts.value.keys()];
  }

  /** True if a reload would lose a draft. */
  get isAtRisk(): boolean {
    return this.#memoryOnly.size > 0 || (!this.#isStored && this.#drafts.value.size > 0);
  }

  get<T>(key: string): T | undefined {
    return this.#drafts.value.get(key) as T | undefined;
  }

  /** `undefined` discards the draft. */
  set(key: string, draft: unknown, { isMemoryOnly = false }: DraftOptions = {}): void {
    const next = new Map(this.#drafts.peek());
    if (draft === undefined) next.delete(key);
    else next.set(key, draft);
    if (draft !== undefined && isMemoryOnly) this.#memoryOnly.add(key);
    else this.#memoryOnly.delete(key);
    this.#drafts.value = next;
    this.#store();
  }

  clear(): void {
    for (const key of this.keys) this.set(key, undefined);
  }

  #store(): void {
    const stored = [...this.#drafts.peek()].filter(([key]) => !this.#memoryOnly.has(key));
    try {
      // Remove the stored drafts first, so that a reload does not restore outdated ones if the write fails because
      // storage is full.
      this.#storage?.removeItem(this.#item);
      if (stored.length > 0) this.#storage?.setItem(this.#item, JSON.stringify(stored));
      this.#isStored = this.#storage !== undefined;
    } catch {
      this.#isStored = false;
    }
  }
}
