import { expect, test } from 'vitest';
import { removesFields } from './helper-keys.ts';

const literal = { name: 'A', value: '1' };
const reference = { name: 'B', valueFrom: { fieldRef: {} } };

test.each([
  ['a null that was applied already', { strategy: null }, { strategy: null }, { strategy: {} }, false],
  ['a new null', {}, { strategy: null }, { strategy: {} }, true],
  ['an inserted item', { env: [literal] }, { env: [reference, literal] }, { env: [literal] }, false],
  ['a replaced item', { env: [literal] }, { env: [reference] }, { env: [literal] }, true],
])('removesFields judges %s', (_, last, wanted, live, removes) => {
  expect(removesFields(last, wanted, live)).toBe(removes);
});
