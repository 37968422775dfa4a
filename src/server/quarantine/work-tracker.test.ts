import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Activity } from './activity.ts';
import { WorkTracker } from './work-tracker.ts';

test('the watchdog sees the running task across awaits, and no task outside of it or after it has ended', async () => {
  const tracker = new WorkTracker();
  const watched = new Activity(tracker.activity.memory);
  const look = async () => {
    const seen = [watched.read()];
    for (const pause of [() => undefined, nextTurn, nextTurn]) {
      await pause();
      seen.push(watched.read());
    }
    return [...new Set(seen)];
  };
  const outliving = tracker.run('ended', async () => ({ later: nextTurn().then(look) })).then(({ later }) => later);
  const seen = await Promise.all([tracker.run('a', look), look(), tracker.run('b', look), outliving]);
  expect(seen).toEqual([['a'], [undefined], ['b'], [undefined]]);
  expect(watched.turn).toBeGreaterThan(0);
});
