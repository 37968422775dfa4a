import fc from 'fast-check';
import { expect, it } from 'vitest';
import { sortFew } from './sort-few.ts';

it('sorts like Array.prototype.sort, and is stable', () => {
  const compare = (a: { rank: number }, b: { rank: number }) => a.rank - b.rank;
  fc.assert(
    fc.property(fc.array(fc.nat(5), { maxLength: 24, size: 'max' }), (ranks) => {
      const items = ranks.map((rank, index) => ({ rank, index }));
      expect(sortFew([...items], compare)).toEqual(items.toSorted(compare));
    }),
  );
});
