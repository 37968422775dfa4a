import { expect, test } from 'vitest';
import { grpcStatus } from '../../lib/lean-grpc/status.ts';
import { chooseSize } from './sizes.ts';

const mib = 1024 ** 2;

test.each([
  ['nothing is said', { required: 0, limit: 0 }, 1024 * mib],
  ['less is the limit than who says nothing gets', { required: 0, limit: 100 * mib }, 100 * mib],
  ['whole blocks are asked for', { required: 64 * mib, limit: 0 }, 64 * mib],
  ['a block is begun', { required: 64 * mib + 1, limit: 0 }, 64 * mib + 4096],
  ['too little is asked for a file system', { required: 1, limit: 0 }, 16 * mib],
])('chooses the size when %s', (_when, range, bytes) => {
  expect(chooseSize(range)).toBe(bytes);
});

test('the size is at least that of the copied data', () => {
  expect(chooseSize({ required: 32 * mib, limit: 0 }, 64 * mib)).toBe(64 * mib);
});

test.each([
  ['limit below what is required', { required: 2048 * mib, limit: 1024 * mib }],
  ['limit below the smallest volume', { required: 0, limit: mib }],
  ['no whole block between both', { required: 64 * mib + 1, limit: 64 * mib + 2 }],
  ['negative size', { required: -1, limit: 0 }],
  ['size beyond all disks', { required: 2 ** 60, limit: 0 }],
])('rejects the range with OUT_OF_RANGE: %s', (_what, range) => {
  expect(() => chooseSize(range)).toThrow(expect.objectContaining({ status: grpcStatus.outOfRange }));
});
