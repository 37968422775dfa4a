import { expect, test } from 'vitest';
import { backlogsDone, Slices } from './slices.ts';

test('long work lets others have their turn', async () => {
  const slices = new Slices();
  let turns = 0;
  const timer = setInterval(() => turns++, 1);
  for (let waits = 0; waits < 10; )
    if (slices.due) {
      waits++;
      await slices.next();
    }
  clearInterval(timer);
  expect(turns).toBeGreaterThan(1);
});

test('a slice begins anew after each pause', async () => {
  const slices = new Slices();
  while (!slices.due);
  await slices.next();
  expect(slices.due).toBe(false);
});

test('loops share one slice of each turn, and all of them go on', async () => {
  let turn = 0;
  let isCounting = true;
  const count = () => {
    turn++;
    if (isCounting) setImmediate(count);
  };
  setImmediate(count);
  const items = new Map<number, number>();
  const work = async (): Promise<number> => {
    const slices = new Slices();
    let longest = 0;
    for (let item = 0, before = turn; item < 2_000; item++) {
      if (slices.due) await slices.next();
      longest = Math.max(longest, turn - before);
      before = turn;
      items.set(turn, (items.get(turn) ?? 0) + 1);
      for (const endMs = performance.now() + 0.01; performance.now() < endMs; );
    }
    return longest;
  };
  const longestWaits = await Promise.all([work(), work(), work()]);
  isCounting = false;
  expect(Math.max(...longestWaits)).toBeLessThanOrEqual(2);
  // 10 µs each: three slices in one turn would hold more.
  expect(Math.max(...items.values())).toBeLessThanOrEqual(600);
});

/** Takes that many turns; `done` says how many it has. */
function longWork(turns: number, options?: { isBacklog: boolean }) {
  const work = { done: 0, ended: Promise.resolve() };
  work.ended = (async () => {
    for (const slices = new Slices(options); work.done < turns; work.done++) await slices.next();
  })();
  return work;
}

test('who gathers waits for a backlog, and not for other long work', async () => {
  const backlog = longWork(20, { isBacklog: true });
  const other = longWork(100);
  await backlogsDone(Number.POSITIVE_INFINITY);
  expect(backlog.done).toBe(20);
  expect(other.done).toBeLessThan(100);
  await other.ended;
});

test('who gathers goes on when its time is over', async () => {
  const backlog = longWork(20, { isBacklog: true });
  await backlogsDone(0);
  expect(backlog.done).toBeLessThan(20);
  await backlog.ended;
});
