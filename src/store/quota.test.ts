import { totalmem } from 'node:os';
import { afterEach, expect, test, vi } from 'vitest';
import { alarmReason, defaultQuota, usageOf } from './quota.ts';
import { State } from './state.ts';

const mib = 2 ** 20;
afterEach(() => void vi.restoreAllMocks());

function quotaUnder(limitBytes: number): number {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(limitBytes);
  return defaultQuota().bytes;
}

test('the default quota follows the cgroup limit, and is at least 32 MiB', () => {
  expect(quotaUnder(1_024 * mib)).toBe(128 * mib);
  expect(quotaUnder(200 * mib)).toBe(32 * mib);
});

test.each([0, 2 ** 64])('a cgroup limit of %d counts as no limit', (limitBytes) => {
  expect(quotaUnder(limitBytes)).toBe(quotaUnder(totalmem()));
});

test('the alarm advises raising storeQuotaBytes only if the byte quota is the limit that was reached', () => {
  const state = new State();
  state.put('key', Buffer.from('value'), undefined, 2);
  expect(alarmReason(usageOf(state, { bytes: 1, heapBytes: mib }))).toContain('raise storeQuotaBytes');
  expect(alarmReason(usageOf(state, { bytes: mib, heapBytes: 1 }))).toMatch(/share of the heap: .*automatically$/);
});
