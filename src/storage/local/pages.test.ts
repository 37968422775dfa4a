import { expect, test } from 'vitest';
import { pageOf } from './pages.ts';

const id = (number: number) => `00000000-0000-4000-8000-00000000000${number}`;
const all = [3, 1, 2].map((number) => ({ id: id(number) }));

test("pagination continues even if the token's entry has been removed", () => {
  const first = pageOf(all, 1, '');
  expect(first).toEqual({ entries: [{ id: id(1) }], nextToken: id(1) });
  const left = all.filter((entry) => entry.id !== id(1));
  expect(pageOf(left, 5, first.nextToken)).toEqual({ entries: [{ id: id(2) }, { id: id(3) }], nextToken: '' });
});

test('rejects an invalid token', () => {
  expect(() => pageOf(all, 0, 'next')).toThrow('starting_token');
});
