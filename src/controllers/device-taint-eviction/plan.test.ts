import { expect, test } from 'vitest';
import type { DeviceToleration, ResourceClaim } from '../../api/generated/types/resource-v1.ts';
import { currentSlices, evictionTimeMs, isEvictable } from './plan.ts';

const taint = { key: 'k', effect: 'NoExecute', timeAdded: '1970-01-01T00:00:10Z' };
const result = { request: 'r/first', driver: 'd', pool: 'p', device: 'x' };
const lasting = (tolerationSeconds?: number, effect = 'NoExecute') => ({
  operator: 'Exists',
  effect,
  tolerationSeconds,
});
const claimWith = (tolerations: DeviceToleration[] | undefined): ResourceClaim => ({
  spec: {},
  status: { allocation: { devices: { results: [{ ...result, tolerations }] } } },
});

test.each([
  [[], 10_000],
  [[lasting(30), lasting(5)], 15_000],
  [[lasting(-5)], 10_000],
  [[lasting(5), lasting()], Infinity],
  [[lasting(undefined, '')], Infinity],
  [[lasting(undefined, 'NoSchedule')], 10_000],
])('with the tolerations %j, eviction is due at %d ms', (tolerations, timeMs) => {
  expect(evictionTimeMs(claimWith(tolerations), () => [taint])).toBe(timeMs);
});

test('only NoExecute taints evict, and the earliest one determines the time', () => {
  const later = { ...taint, timeAdded: '1970-01-01T00:01:00Z' };
  expect(evictionTimeMs(claimWith([]), () => [{ ...taint, effect: 'NoSchedule' }, later])).toBe(60_000);
  expect(evictionTimeMs(claimWith([]), () => [later, taint])).toBe(10_000);
});

test("uses the request's tolerations if the allocation has no copy of them", () => {
  const requests = [{ name: 'r', firstAvailable: [{ name: 'first', deviceClassName: 'c', tolerations: [lasting()] }] }];
  expect(evictionTimeMs({ ...claimWith(undefined), spec: { devices: { requests } } }, () => [taint])).toBe(Infinity);
});

test('ignores slices of an older pool generation, and does not evict finished or unbound pods', () => {
  const slice = (generation: number) => ({
    spec: { driver: 'd', pool: { name: 'p', generation, resourceSliceCount: 1 } },
  });
  expect(currentSlices([slice(2), slice(1)])).toEqual([slice(2)]);
  const bound = { spec: { nodeName: 'a', containers: [] } };
  expect([bound, { ...bound, status: { phase: 'Failed' } }, {}].map(isEvictable)).toEqual([true, false, false]);
});
