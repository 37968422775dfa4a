import { expect, test } from 'vitest';
import { ManualClock } from '../clock.ts';
import { Throttle } from './throttle.ts';

test('the first caller proceeds at once, callers within the interval wait for its end, and a caller after a pause proceeds at once', async () => {
  const clock = new ManualClock();
  const pace = new Throttle(clock, 100);
  const beganMs = clock.monotonicMs();
  const wentMs: number[] = [];
  for (let atMs = 0; atMs <= 400; atMs += 10) {
    if ([0, 10, 90, 120, 350].includes(atMs)) {
      const went = () => wentMs.push(clock.monotonicMs() - beganMs);
      if (!pace.turn()?.then(went)) went();
    }
    clock.advance(10);
    await Promise.resolve();
  }
  expect(wentMs).toEqual([0, 100, 100, 200, 350]);
});
