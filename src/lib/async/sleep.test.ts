import { getEventListeners } from 'node:events';
import { expect, test, vi } from 'vitest';
import { ManualClock } from '../clock.ts';
import { sleep } from './sleep.ts';

test('ends when its clock says so, and leaves no listener on the signal', async () => {
  const clock = new ManualClock();
  const { signal } = new AbortController();
  const woke = vi.fn();
  const sleeping = sleep(100, { clock, signal }).then(woke);
  clock.advance(99);
  await Promise.resolve();
  expect(woke).not.toHaveBeenCalled();
  clock.advance(1);
  await sleeping;
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

test('an abort ends it without an error, and only a referenced sleep keeps the process alive', async () => {
  const timers = () => process.getActiveResourcesInfo().filter((name) => name === 'Timeout').length;
  const controller = new AbortController();
  const { signal } = controller;
  const before = timers();
  const unreferenced = sleep(3_600_000, { signal, ref: false });
  expect(timers()).toBe(before);
  const referenced = sleep(3_600_000, { signal });
  expect(timers()).toBe(before + 1);
  controller.abort();
  expect(timers()).toBe(before);
  await Promise.all([unreferenced, referenced, sleep(3_600_000, { signal })]);
});
