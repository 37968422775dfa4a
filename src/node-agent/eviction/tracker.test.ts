import { expect, it } from 'vitest';
import { ThresholdTracker } from './tracker.ts';

const memory = (available: number) => [{ name: 'memory.available' as const, available, capacity: 1000 }];

it('makes a soft threshold due once it has stayed crossed for its grace period', () => {
  const tracker = new ThresholdTracker({
    evictionHard: { 'memory.available': '10' },
    evictionSoft: { 'memory.available': '20%' },
    evictionSoftGracePeriodSeconds: { 'memory.available': 60 },
  });
  const at = (seconds: number, available: number) =>
    tracker
      .observe(memory(available), seconds * 1000)
      .map(({ isSoft, isDue }) => `${isSoft ? 'soft' : 'hard'} ${isDue}`);
  expect(at(0, 199)).toEqual(['soft false']);
  expect(at(50, 200)).toEqual([]);
  expect(at(60, 199)).toEqual(['soft false']);
  expect(at(119, 9)).toEqual(['hard true', 'soft false']);
  expect(at(120, 199)).toEqual(['soft true']);
});

it('keeps a threshold crossed until the minimum reclaim amount has been freed', () => {
  const tracker = new ThresholdTracker({
    evictionHard: { 'memory.available': '100' },
    evictionMinimumReclaim: { 'memory.available': '5%' },
  });
  expect([120, 99, 149, 150, 120].map((left) => tracker.observe(memory(left), 0).length)).toEqual([0, 1, 1, 0, 0]);
});
