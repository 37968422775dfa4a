import { expect, test } from 'vitest';
import { GenerationalCache } from './generational-cache.ts';

test('keeps recently read entries, evicts others, and stays within the budget', () => {
  const cache = new GenerationalCache<number, string>(10);
  cache.set(0, 'zero', 1);
  for (let key = 1; key <= 100; key++) {
    cache.set(key, String(key), 1);
    expect(cache.get(0)).toBe('zero');
  }
  const kept = Array.from({ length: 101 }, (_, key) => cache.get(key)).filter((value) => value !== undefined);
  expect(kept.length).toBeLessThanOrEqual(10);
  expect(kept).toContain('100');
});

test('a key that is set repeatedly counts only once against the budget', () => {
  const cache = new GenerationalCache<string, number>(10);
  cache.set('first', 1, 1);
  for (let times = 0; times < 100; times++) cache.set('same', times, 4);
  expect([cache.get('first'), cache.get('same')]).toEqual([1, 99]);
});

test('clear() forgets everything', () => {
  const cache = new GenerationalCache<string, number>(10);
  cache.set('a', 1, 1);
  cache.clear();
  expect(cache.get('a')).toBeUndefined();
});
