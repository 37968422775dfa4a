import { expect, test } from 'vitest';
import { WatchSeats } from './watch-seats.ts';

const ann = { name: 'ann', groups: [] };
const bob = { name: 'bob', groups: [] };

test('enforces the per-user and total watch limits, and admits a new watch after one is released', () => {
  const seats = new WatchSeats({ total: 3, perUser: 2 });
  const giveBack = seats.take(ann);
  seats.take(ann);
  expect(() => seats.take(ann)).toThrow('user "ann" has 2 open watches on this server');
  seats.take(bob);
  expect(() => seats.take(bob)).toThrow('this server has 3 open watches');
  giveBack();
  seats.take(bob);
  expect(() => seats.take(ann)).toThrow(expect.objectContaining({ code: 429, reason: 'TooManyRequests' }));
});
