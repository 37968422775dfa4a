import { expect, it } from 'vitest';
import { evictOldest } from './evict-oldest.ts';

const numbers = (count: number, first = 0) => Array.from({ length: count }, (_, index) => first + index);

it('evicts nothing within the capacity', () => {
  const set = new Set(numbers(32));
  evictOldest(set, 32);
  expect([...set]).toEqual(numbers(32));
});

it('evicts a batch of the oldest keys', () => {
  const map = new Map(numbers(33).map((key) => [key, `of ${key}`]));
  const forgotten: unknown[] = [];
  evictOldest(map, 32, (key) => forgotten.push(map.get(key)));
  expect(forgotten).toEqual(['of 0', 'of 1', 'of 2']);
  expect([...map.keys()]).toEqual(numbers(30, 3));
});

it('evicts only one key from a small collection', () => {
  const set = new Set(numbers(4));
  evictOldest(set, 3);
  expect([...set]).toEqual([1, 2, 3]);
});
