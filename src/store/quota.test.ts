import { totalmem } from 'node:os';
import { afterEach, expect, test, vi } from 'vitest';
import { defaultQuota } from './quota.ts';

const mib = 2 ** 20;
afterEach(() => void vi.restoreAllMocks());

function quotaUnder(limitBytes: number): number {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(limitBytes);
  return defaultQuota().bytes;
}

test('the default quota follows the cgroup limit, and is never zero', () => {
  expect(quotaUnder(1_024 * mib)).toBe(128 * mib);
  expect(quotaUnder(200 * mib)).toBe(32 * mib);
});

test.each([0, 2 ** 64])('a cgroup limit of %d counts as no limit', (limitBytes) => {
  expect(quotaUnder(limitBytes)).toBe(quotaUnder(totalmem()));
});
