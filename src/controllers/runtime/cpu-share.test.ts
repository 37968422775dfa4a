import { expect, onTestFinished, test, vi } from 'vitest';
import { runWorkers, WorkQueue } from '../../client/work-queue.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import { systemClock } from '../../lib/clock.ts';
import { CpuShare } from './cpu-share.ts';

test('delivers a backlog of changes in bulk between expensive reconciles, and reconciles every key', async () => {
  let nowMs = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => nowMs);
  onTestFinished(() => now.mockRestore());
  const share = new CpuShare({ ...systemClock, monotonicMs: () => nowMs });
  const queue = new WorkQueue();
  const stop = new AbortController();
  const keys = [...'abcdefgh'];
  const seen = new Map<string, number>();
  let [delivered, passes] = [0, 0];
  const pass = async (key: string) => {
    nowMs += 20;
    passes++;
    seen.set(key, delivered);
    return undefined;
  };
  const workers = runWorkers(queue, 4, (key) => share.run(() => pass(key)), stop.signal);
  const slices = new Slices({ isBacklog: true });
  while (delivered < 1_000) {
    delivered++;
    nowMs += 0.1;
    for (const key of keys) queue.add(key);
    await (slices.due ? slices.next() : undefined);
  }
  await expect.poll(() => keys.every((key) => seen.get(key) === 1_000)).toBe(true);
  stop.abort();
  await workers;
  expect(passes).toBeLessThan(30);
});
