import { expect, test } from 'vitest';
import { WeakGenerationalCache } from './weak-generational-cache.ts';

test('keeps recently read entries, evicts others, and stays within the budget', () => {
  const cache = new WeakGenerationalCache<object, string>(10);
  const keys = Array.from({ length: 101 }, (_, index) => ({ index }));
  cache.set(keys[0]!, 'first', 1);
  for (const key of keys.slice(1)) {
    cache.set(key, String(key.index), 1);
    expect(cache.get(keys[0]!)).toBe('first');
  }
  const kept = keys.filter((key) => cache.get(key) !== undefined);
  expect(kept.length).toBeLessThanOrEqual(10);
  expect(kept).toContain(keys[100]);
});

test('returns the latest value of a key, even after its earlier values are evicted', () => {
  const cache = new WeakGenerationalCache<object, number>(4);
  const key = {};
  for (let times = 0; times < 50; times++) {
    cache.set(key, times, 1);
    if (times % 3 === 0) cache.set({}, -1, 2);
    expect(cache.get(key)).toBe(times);
  }
});
