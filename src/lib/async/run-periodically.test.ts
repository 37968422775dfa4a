import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { runPeriodically } from './run-periodically.ts';
import { sleep } from './sleep.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

test.each([
  [false, [0, 130, 260]],
  [true, [100, 230]],
])('with waitsFirst %s, runs of 30 ms start at %j, and none after the abort', async (waitsFirst, expected) => {
  const controller = new AbortController();
  const starts: number[] = [];
  const running = runPeriodically({ intervalMs: 100, signal: controller.signal, waitsFirst }, async () => {
    starts.push(Date.now());
    await sleep(30);
  });
  await vi.advanceTimersByTimeAsync(300);
  controller.abort();
  await running;
  expect(starts).toEqual(expected);
});
