import { expect, test } from 'vitest';
import type { Clock } from '../../lib/clock.ts';
import { waitFor } from './wait.ts';

const timeoutMs = 120_000;

/** Waits for a service that is ready at `readyAtMs`, on a host whose CPU is busy until `busyUntilMs`. */
async function waitOnHost(readyAtMs: number, busyUntilMs: number) {
  let nowMs = 0;
  let probes = 0;
  const notes: string[] = [];
  const clock: Clock = {
    nowMs: () => nowMs,
    monotonicMs: () => nowMs,
    setTimer(delayMs, callback) {
      nowMs += delayMs;
      queueMicrotask(callback);
      return () => undefined;
    },
  };
  const probe = async () => {
    probes++;
    if (nowMs < readyAtMs) throw new Error('it is starting');
    return 'ready';
  };
  const host = { clock, idleMs: () => Math.max(0, nowMs - busyUntilMs), note: (text: string) => notes.push(text) };
  const outcome = await waitFor(
    probe,
    timeoutMs,
    (reason, seconds) => `failed after ${seconds} s: ${reason}`,
    host,
  ).catch((error: Error) => error.message);
  return { outcome, notes, probes, nowMs };
}

test('waitFor gives up after the timeout on a host with idle CPU time', async () => {
  expect(await waitOnHost(Infinity, 0)).toMatchObject({ outcome: 'failed after 120 s: it is starting', notes: [] });
});

test('waitFor waits longer for a service on a busy host, and says so', async () => {
  expect(await waitOnHost(200_000, Infinity)).toMatchObject({
    outcome: 'ready',
    notes: ["still waiting after 120 s, because this host's CPUs or disks are busy: it is starting"],
  });
});

test('waitFor gives up once the host is no longer busy', async () => {
  expect((await waitOnHost(Infinity, 150_000)).outcome).toBe('failed after 240 s: it is starting');
});

test('waitFor gives up after five timeouts on a host that stays busy', async () => {
  expect((await waitOnHost(Infinity, Infinity)).outcome).toBe('failed after 600 s: it is starting');
});

test('waitFor notices a quick start at once, and probes a slow one about once a second', async () => {
  expect((await waitOnHost(2_250, 0)).nowMs).toBe(2_300);
  expect((await waitOnHost(110_000, 0)).probes).toBeLessThan(250);
});
