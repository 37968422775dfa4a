import { expect, it } from 'vitest';
import { contradicts } from './stored-status.ts';

const ready = (status: string) => ({ conditions: [{ type: 'Ready', status }] });

it.each([
  [ready('False'), ready('True'), true],
  [ready('True'), ready('False'), true],
  [ready('True'), ready('True'), false],
  [ready('Unknown'), ready('True'), false],
  [{}, ready('True'), false],
  [{ volumesInUse: ['a'] }, {}, true],
  [{}, { volumesInUse: ['a'] }, true],
  [{ volumesInUse: ['a'] }, { volumesInUse: ['a'] }, false],
])('stored %j contradicts reported %j: %s', (stored, reported, expected) => {
  expect(contradicts(stored, reported)).toBe(expected);
});
