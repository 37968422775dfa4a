import { expect, test } from 'vitest';
import { Introduction } from './introduction.ts';

test('Introduction is over once every other voter has reported or is down, or on timeout', () => {
  const introduction = new Introduction(2);
  expect(introduction.isOver([1, 2, 3], 1)).toBe(false);
  introduction.meet(2, { leaderTerm: 0, index: 0, logTerm: 0 });
  expect(introduction.isOver([1, 2, 3], 1)).toBe(false);
  expect(introduction.isOver([1, 2], 1)).toBe(true);
  introduction.meet(3);
  expect(introduction.isOver([1, 2, 3], 1)).toBe(true);
  introduction.tick();
  expect(introduction.isOver([1, 4], 1)).toBe(false);
  introduction.tick();
  expect(introduction.isOver([1, 4], 1)).toBe(true);
  expect(new Introduction(0).isOver([1, 2], 1)).toBe(true);
});

test('Introduction admits only a candidate whose term has had no leader and whose log holds all committed entries', () => {
  const introduction = new Introduction(1);
  expect(introduction.admits({ term: 1, index: 0, logTerm: 0 })).toBe(true);
  introduction.meet(2, { leaderTerm: 4, index: 8, logTerm: 3 });
  introduction.meet(3, { leaderTerm: 2, index: 9, logTerm: 2 });
  expect(introduction.admits({ term: 4, index: 20, logTerm: 4 })).toBe(false);
  expect(introduction.admits({ term: 5, index: 20, logTerm: 2 })).toBe(false);
  expect(introduction.admits({ term: 5, index: 7, logTerm: 3 })).toBe(false);
  expect(introduction.admits({ term: 5, index: 8, logTerm: 3 })).toBe(true);
  expect(introduction.admits({ term: 5, index: 1, logTerm: 4 })).toBe(true);
});
