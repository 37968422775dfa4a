import { expect, test } from 'vitest';
import { isRecursivelyReadOnly, mountStatuses } from './read-only-mounts.ts';

const mount = (recursiveReadOnly?: string) => ({ name: 'v', mountPath: '/v', readOnly: true, recursiveReadOnly });

test.each([
  [undefined, true, false],
  ['Disabled', true, false],
  ['IfPossible', true, true],
  ['IfPossible', false, false],
  ['Enabled', true, true],
])('recursiveReadOnly %s with runtime support %s gives %s', (mode, isSupported, expected) => {
  expect(isRecursivelyReadOnly(mount(mode), isSupported)).toBe(expected);
  expect(mountStatuses([mount(mode)], isSupported)).toEqual([
    { name: 'v', mountPath: '/v', readOnly: true, recursiveReadOnly: expected ? 'Enabled' : 'Disabled' },
  ]);
});

test('recursiveReadOnly Enabled fails without runtime support, and the status of a writable mount omits recursiveReadOnly', () => {
  expect(() => isRecursivelyReadOnly(mount('Enabled'), false)).toThrow('not supported by the runtime');
  expect(mountStatuses([{ name: 'v', mountPath: '/v' }], true)).toEqual([{ name: 'v', mountPath: '/v' }]);
});
