import { expect, test } from 'vitest';
import { afterResult, initialProbeState, type ProbeState } from './probe-state.ts';

const probe = { periodSeconds: 10, failureThreshold: 2 };
const started = (atMs: number) => initialProbeState('readiness', probe, atMs);
const succeeded = (state: ProbeState, times: number, delayMs = 3) => {
  let last = state;
  for (let i = 0; i < times; i++) last = afterResult(last, true, last.dueAtMs + delayMs);
  return last;
};

test('steadily succeeding probes with nearby due times are aligned to run together, and keep their period', () => {
  const due = [1_000, 1_090, 1_170, 1_240].map((atMs) => succeeded(started(atMs), 5).dueAtMs);
  expect(new Set(due).size).toBe(1);
  const steady = succeeded(started(1_000), 5);
  expect(succeeded(steady, 100).dueAtMs - steady.dueAtMs).toBe(100 * 10_000);
});

test('a probe is due exactly one period later after its first success and after a failure', () => {
  expect(afterResult(started(1_234), true, 1_234).dueAtMs).toBe(11_234);
  const failed = afterResult(succeeded(started(1_234), 3), false, 50_123);
  expect(failed).toMatchObject({ result: 'success', dueAtMs: 60_123 });
  expect(afterResult(failed, false, 60_123)).toMatchObject({ result: 'failure', dueAtMs: 70_123 });
});
