import { expect, it, onTestFinished, vi } from 'vitest';
import { TimeBudget } from './time-budget.ts';

it.each([
  { waitedMs: 0, cpuShare: 1, elapsedMs: 4 },
  { waitedMs: 20, cpuShare: 0.5, elapsedMs: 20 },
  { waitedMs: 1_000, cpuShare: 1, elapsedMs: 50 },
  { waitedMs: 1_000, cpuShare: 0.5, elapsedMs: 99 },
  { waitedMs: 1_000, cpuShare: 0.01, elapsedMs: 250 },
])(
  'a budget lasts $elapsedMs ms after a wait of $waitedMs ms, if the thread gets $cpuShare of a core',
  ({ waitedMs, cpuShare, elapsedMs }) => {
    let nowMs = 0;
    vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
    vi.spyOn(process, 'threadCpuUsage').mockImplementation(() => ({ user: nowMs * cpuShare * 1_000, system: 0 }));
    onTestFinished(() => void vi.restoreAllMocks());
    const budget = new TimeBudget(4);
    budget.begin(waitedMs);
    while (!budget.isSpent) nowMs++;
    expect(nowMs).toBe(elapsedMs);
  },
);
