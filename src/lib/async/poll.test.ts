import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { poll, waitUntil } from './poll.ts';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

test('poll returns the first result, even a falsy one', async () => {
  const polling = poll(() => (Date.now() >= 20 ? 0 : undefined), { intervalMs: 10, timeoutMs: 1_000 });
  await vi.runAllTimersAsync();
  expect([await polling, Date.now()]).toEqual([0, 20]);
});

test.each([
  [25, [0, 10, 20, 30]],
  [0, [0]],
])('with a timeout of %i ms, waitUntil gives up after checks at %j', async (timeoutMs, expected) => {
  const checks: number[] = [];
  const waiting = waitUntil(() => checks.push(Date.now()) < 0, { intervalMs: 10, timeoutMs });
  await vi.runAllTimersAsync();
  expect([await waiting, checks]).toEqual([false, expected]);
});

test('an abort or an error ends the wait', async () => {
  const controller = new AbortController();
  const waiting = waitUntil(() => false, { intervalMs: 10, signal: controller.signal });
  await vi.advanceTimersByTimeAsync(15);
  controller.abort();
  expect(await waiting).toBe(false);
  await expect(waitUntil(() => Promise.reject(new Error('broken')), { intervalMs: 10 })).rejects.toThrow('broken');
});
