import fc from 'fast-check';
import { expect, test } from 'vitest';
import { jsonPieces } from './json-pieces.ts';

const value = fc.oneof(fc.jsonValue(), fc.constant({ missing: undefined, list: [undefined, 1], empty: {}, none: [] }));

test('the concatenated chunks equal the output of JSON.stringify', () => {
  fc.assert(
    fc.property(value, fc.integer({ min: 0, max: 4 }), (any, depth) => {
      expect([...jsonPieces(any, depth)].join('')).toBe(JSON.stringify(any));
    }),
  );
});

test('at depth 2, each element of a list inside an object is a separate chunk', () => {
  expect([...jsonPieces({ a: [{ b: 1 }, { c: [2] }] }, 2)]).toEqual([
    '{"a":',
    '[',
    '{"b":1}',
    ',',
    '{"c":[2]}',
    ']',
    '}',
  ]);
});
