import { expect, onTestFinished, test, vi } from 'vitest';
import { backlogsDone, Slices } from './time-slices.ts';

test('long work yields to the event loop', async () => {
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

test('a new slice starts after each yield', async () => {
  const slices = new Slices();
  while (!slices.due);
  await slices.next();
  expect(slices.due).toBe(false);
});

/** Installs a fake clock that moves only when the test sets it, far behind the real one, and starts a new slice. */
async function ownTime() {
  const time = { nowMs: -1_000_000 };
  vi.spyOn(performance, 'now').mockImplementation(() => time.nowMs);
  vi.spyOn(process, 'threadCpuUsage').mockImplementation(() => ({ user: time.nowMs * 1_000, system: 0 }));
  onTestFinished(() => void vi.restoreAllMocks());
  await new Slices().next();
  return time;
}

test('a slice lasts as long as other work occupied the thread, within limits', async () => {
  const time = await ownTime();
  const sliceAfter = async (othersMs: number) => {
    const slices = new Slices();
    const turn = slices.next();
    time.nowMs += othersMs;
    await turn;
    const begunMs = time.nowMs;
    while (!slices.due) time.nowMs++;
    return time.nowMs - begunMs;
  };
  expect([await sliceAfter(0), await sliceAfter(20), await sliceAfter(1_000)]).toEqual([4, 20, 50]);
});

test('concurrent loops share one time slice per event loop turn, and all make progress', async () => {
  const time = await ownTime();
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
      time.nowMs += 0.01;
    }
    return longest;
  };
  const longestWaits = await Promise.all([work(), work(), work()]);
  isCounting = false;
  expect(Math.max(...longestWaits)).toBeLessThanOrEqual(2);
  // Each item takes 10 µs, so three slices in one turn would exceed this count.
  expect(Math.max(...items.values())).toBeLessThanOrEqual(600);
});

/** Starts work that lasts `turns` event loop turns; `done` counts the completed ones. */
function longWork(turns: number, options?: { isBacklog: boolean }) {
  const work = { done: 0, ended: Promise.resolve() };
  work.ended = (async () => {
    for (const slices = new Slices(options); work.done < turns; work.done++) await slices.next();
  })();
  return work;
}

test('backlogsDone waits for a backlog, but not for other long work', async () => {
  const backlog = longWork(20, { isBacklog: true });
  const other = longWork(100);
  await backlogsDone(Number.POSITIVE_INFINITY);
  expect(backlog.done).toBe(20);
  expect(other.done).toBeLessThan(100);
  await other.ended;
});

test('backlogsDone resolves when its time limit passes', async () => {
  const backlog = longWork(20, { isBacklog: true });
  await backlogsDone(0);
  expect(backlog.done).toBeLessThan(20);
  await backlog.ended;
});
