import { expect, it } from 'vitest';
import { ApiError } from '../api/status.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { watchIsolation } from './isolation-watch.ts';
import { busyIsolationMs, isolationMs, isolationProbeMs } from './limits.ts';

it('reports isolation once when linearizable reads keep failing, and again only after a successful read', async () => {
  const client = new FakeApiClient();
  const clock = new ManualClock();
  const abort = new AbortController();
  let isolated = 0;
  const watching = watchIsolation({
    client,
    clock,
    logger: silentLogger,
    signal: abort.signal,
    onIsolated: () => isolated++,
  });
  const pass = async (durationMs: number): Promise<void> => {
    for (let passedMs = 0; passedMs < durationMs; passedMs += isolationProbeMs) {
      await client.idle(3);
      clock.advance(isolationProbeMs);
    }
    await client.idle(3);
  };
  await pass(3 * isolationMs);
  expect(isolated).toBe(0);
  client.intercept = () => {
    throw new ApiError('ServiceUnavailable', 'no leader');
  };
  await pass(isolationMs - isolationProbeMs);
  expect(isolated).toBe(0);
  await pass(3 * isolationMs);
  expect(isolated).toBe(1);
  client.intercept = undefined;
  await pass(isolationProbeMs);
  // A read that never returns counts as a failure.
  client.intercept = () => new Promise(() => undefined);
  await pass(2 * isolationMs);
  expect(isolated).toBe(2);
  abort.abort();
  clock.advance(3 * isolationMs);
  expect(isolated).toBe(2);
  void watching;
});

/**
 * Returns the number of steps of `stepMs` until isolation is reported, while no read returns. Each step fires the due
 * timers once, as a turn of the event loop does.
 */
async function stepsUntilIsolated(stepMs: number, isBusy: boolean): Promise<number> {
  const client = new FakeApiClient();
  client.intercept = () => new Promise(() => undefined);
  let nowMs = 0;
  let timers: { atMs: number; callback: () => void }[] = [];
  const clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimer(delayMs: number, callback: () => void) {
      timers.push({ atMs: nowMs + delayMs, callback });
      return () => undefined;
    },
  };
  let isIsolated = false;
  const onIsolated = () => {
    isIsolated = true;
  };
  const { signal } = new AbortController();
  void watchIsolation({ client, clock, logger: silentLogger, signal, isBusy: () => isBusy, onIsolated });
  let steps = 0;
  for (; !isIsolated; steps++) {
    nowMs += stepMs;
    const due = timers.filter(({ atMs }) => atMs <= nowMs);
    timers = timers.filter(({ atMs }) => atMs > nowMs);
    for (const { callback } of due) callback();
  }
  return steps;
}

it('a master does not mistake its own stall for isolation', async () => {
  expect(await stepsUntilIsolated(10 * isolationMs, false)).toBe(isolationMs / isolationProbeMs);
});

it('a busy master waits longer for a slow read, but not forever', async () => {
  expect(await stepsUntilIsolated(isolationProbeMs, true)).toBe(busyIsolationMs / isolationProbeMs);
});
