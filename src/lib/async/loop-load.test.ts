import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { LoopLoad } from './loop-load.ts';

it('distinguishes a busy event loop from an idle one', async () => {
  const load = new LoopLoad();
  expect(load.isBusy).toBe(false);
  await vi.waitFor(async () => {
    const untilMs = performance.now() + 300;
    while (performance.now() < untilMs);
    await sleep(1);
    expect(load.isBusy).toBe(true);
  });
  await vi.waitFor(() => expect(load.isBusy).toBe(false), { timeout: 60_000, interval: 300 });
});
