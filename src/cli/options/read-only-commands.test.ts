import { expect, test } from 'vitest';
import { onlyReads } from './read-only-commands.ts';

test.each(['get', 'status', 'encryption status', 'volume backup list', 'config get'])('"%s" only reads', (name) => {
  expect(onlyReads(name, [])).toBe(true);
});

test.each(['delete', 'config set', 'volume give-up', 'net check', 'a future command'])('"%s" may write', (name) => {
  expect(onlyReads(name, ['list'])).toBe(false);
});

test.each([
  ['get pods', true],
  ['-n shop rollout status deploy/web', true],
  ['rollout undo deploy/web', false],
  ['delete configmap get', false],
  ['-n get delete pod web', false],
  ['getter-plugin', false],
])('whether "kubectl %s" is read-only: %s', (line, expected) => {
  expect(onlyReads('kubectl', line.split(' '))).toBe(expected);
});
