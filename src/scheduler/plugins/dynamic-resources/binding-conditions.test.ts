import { expect, test } from 'vitest';
import { bindingState } from './binding-conditions.ts';

const allocationTimestamp = '2026-01-01T00:00:00Z';
const device = { driver: 'd', pool: 'p', device: 'x' };
const result = { ...device, request: 'r', bindingConditions: ['A', 'B'], bindingFailureConditions: ['F'] };

function after(seconds: number, ...types: string[]) {
  const conditions = types.map((type) => ({
    type,
    status: 'True',
    reason: 'R',
    message: 'm',
    lastTransitionTime: allocationTimestamp,
  }));
  const status = {
    allocation: { allocationTimestamp, devices: { results: [result] } },
    devices: [{ ...device, conditions }],
  };
  return bindingState(
    { metadata: { name: 'c' }, spec: {}, status },
    Date.parse(allocationTimestamp) + seconds * 1_000,
    60_000,
  );
}

test('a device is ready when all binding conditions are true, and fails on a failure condition or timeout', () => {
  expect(after(20, 'A')).toEqual({ type: 'pending', leftMs: 40_000 });
  expect(after(60, 'A')).toEqual({ type: 'failed', message: 'device binding timeout: claim=c' });
  expect(after(90, 'A', 'B')).toEqual({ type: 'ready' });
  expect(after(1, 'A', 'B', 'F')).toEqual({
    type: 'failed',
    message: 'device binding failed: claim=c, reason=R, message="m"',
  });
});
