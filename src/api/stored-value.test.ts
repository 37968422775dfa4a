import { expect, it } from 'vitest';
import { canonicalJson } from './canonical-json.ts';
import { storedValue } from './stored-value.ts';

it('equals the result of parsing the canonical JSON', () => {
  const values = [
    { b: 1, a: undefined, c: [{ z: null, y: 'é' }, undefined, [true]], '1': {}, '0': 'x' },
    JSON.parse('{"b":{"__proto__":{"polluted":"no"},"a":1}}'),
    'text',
    null,
  ];
  for (const value of values) {
    const read = JSON.parse(canonicalJson(value));
    expect(storedValue(value)).toStrictEqual(read);
    expect(JSON.stringify(storedValue(value))).toBe(JSON.stringify(read));
  }
});

it('shares unchanged parts with the previous value', () => {
  const before = { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c' }] } };
  const after = storedValue({ ...before, spec: { ...before.spec, nodeName: 'n' }, status: undefined }, before);
  expect(after).toStrictEqual({ ...before, spec: { ...before.spec, nodeName: 'n' } });
  expect(after.metadata).toBe(before.metadata);
  expect(after.spec.containers).toBe(before.spec.containers);
});
