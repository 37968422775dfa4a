import { expect, test } from 'vitest';
import type { TypedObject } from '../api/types.ts';
import { Prng } from '../lib/prng.ts';
import { keyOf, ObjectCache } from './object-cache.ts';

const labelsOf = (object: TypedObject) => Object.keys(object.metadata?.labels ?? {});

test('indexes stay exact through random puts and removes, for values with one object and with many', () => {
  const prng = new Prng(7);
  const cache = new ObjectCache<TypedObject>({ label: labelsOf });
  const present = new Map<string, TypedObject>();
  for (let step = 0; step < 3_000; step++) {
    const labels: Record<string, string> = {};
    for (const label of ['a', 'b', 'c']) if (prng.chance(0.3)) labels[label] = '';
    const object: TypedObject = { metadata: { name: `n${prng.integer(0, 5)}`, labels } };
    if (prng.chance(0.4)) {
      expect(cache.remove(keyOf(object))).toBe(present.get(keyOf(object)));
      present.delete(keyOf(object));
    } else {
      expect(cache.put(object)).toBe(present.get(keyOf(object)));
      present.set(keyOf(object), object);
    }
    for (const label of ['a', 'b', 'c']) {
      const expected = [...present.values()].filter((one) => labelsOf(one).includes(label));
      expect(new Set(cache.byIndex('label', label))).toEqual(new Set(expected));
    }
  }
});
