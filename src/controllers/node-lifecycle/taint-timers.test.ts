import { expect, it } from 'vitest';
import type { Node, Taint } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { TaintTimers, timersAnnotation } from './taint-timers.ts';

it.each<[string, Partial<Taint>, number, number]>([
  ['continues a recent timer', {}, 60_000, 50_000],
  ['restarts an old timer, whose taint may have been added again', {}, 600_000, 0],
  ['continues an old timer of a taint with timeAdded', { timeAdded: '2026-01-01T00:00:00Z' }, 600_000, 50_000],
])('a new leader %s', (_title, more, gapMs, expectedMs) => {
  const clock = new ManualClock(Date.UTC(2026, 0));
  const taint = { key: 'maintenance', effect: 'NoExecute', ...more };
  const node: Node = { spec: { taints: [taint] } };
  const first = new TaintTimers(node, clock);
  for (let second = 0; second <= 50; second++) first.advance(node, () => 'run', second * 1000);
  const saved = { ...node, metadata: { annotations: { [timersAnnotation]: first.toSave(node, true)! } } };
  clock.advance(gapMs);
  const next = new TaintTimers(saved, clock);
  next.advance(saved, () => 'run', 0);
  expect(next.runningMs(taint)).toBe(expectedMs);
});

it('keeps a long timer although each leader ends before the timer has advanced by a save step', () => {
  const clock = new ManualClock(Date.UTC(2026, 0));
  const taint = { key: 'maintenance', effect: 'NoExecute' };
  let value = JSON.stringify({ seconds: { 'maintenance=@': 7_200 }, savedAt: new Date(clock.nowMs()) });
  const node = (): Node => ({ metadata: { annotations: { [timersAnnotation]: value } }, spec: { taints: [taint] } });
  for (let leader = 0; leader < 5; leader++) {
    const timers = new TaintTimers(node(), clock);
    for (let second = 0; second < 240; second++) {
      timers.advance(node(), () => 'run', clock.monotonicMs());
      value = timers.toSave(node(), true) ?? value;
      clock.advance(1_000);
    }
    expect(timers.runningMs(taint)).toBeGreaterThan(7_200_000);
  }
});
