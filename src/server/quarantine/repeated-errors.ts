/**
 * Finds objects whose reconciles keep throwing errors that indicate a bug, such as a TypeError. Refused writes and
 * unreachable services do not count.
 */
import { AssertionError } from '../../lib/assert.ts';
import { evictOldest } from '../../lib/cache/evict-oldest.ts';

/**
 * An object counts as failing after this many consecutive errors over at least `minSpanMs`, so that a briefly stale
 * cache is not enough.
 */
const maxErrors = 5;
const minSpanMs = 5_000;
const maxTracked = 10_000;
const maxErrorLength = 300;

const bugs = [TypeError, RangeError, ReferenceError, SyntaxError, AssertionError];

/**
 * An error with a cause is not counted as a bug, because `fetch` reports network failures as a TypeError with a cause.
 */
export function isBug(error: unknown): boolean {
  return bugs.some((type) => error instanceof type && error.cause === undefined);
}

export function describeError(error: unknown): string {
  return String(error).slice(0, maxErrorLength);
}

export class RepeatedErrors {
  readonly #series = new Map<string, { readonly sinceMs: number; count: number }>();

  get isEmpty(): boolean {
    return this.#series.size === 0;
  }

  /** Records an error. Returns true, and resets the series, when the series is long enough. */
  add(key: string, nowMs: number): boolean {
    const series = this.#series.get(key) ?? { sinceMs: nowMs, count: 0 };
    this.#series.set(key, series);
    evictOldest(this.#series, maxTracked);
    return ++series.count >= maxErrors && nowMs - series.sinceMs >= minSpanMs && this.#series.delete(key);
  }

  end(key: string): void {
    this.#series.delete(key);
  }
}
