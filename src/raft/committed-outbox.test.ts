import { beforeEach, expect, test } from 'vitest';
import { CommittedOutbox, maxWaitingBatches, pauseMs } from './committed-outbox.ts';
import type { Entry } from './core/types.ts';

const own = 7;
const entry = (index: number, origin = 1, bytes = 10): Entry => ({
  index,
  term: 1,
  kind: 'command',
  origin,
  sequence: index,
  command: new Uint8Array(bytes),
});

let told: number[][];
let nowMs: number;
let timers: { callback: () => void; atMs: number }[];
let outbox: CommittedOutbox;
beforeEach(() => {
  told = [];
  nowMs = 1_000;
  timers = [];
  outbox = new CommittedOutbox({
    tell: (entries) => told.push(entries.map(({ index }) => index)),
    isAwaited: (entries) => entries.some(({ origin }) => origin === own),
    nowMs: () => nowMs,
    later: (callback, delayMs) => timers.push({ callback, atMs: nowMs + delayMs }),
  });
});

function passTo(untilMs: number): void {
  nowMs = untilMs;
  const due = timers.filter(({ atMs }) => atMs <= untilMs);
  timers = timers.filter(({ atMs }) => atMs > untilMs);
  for (const { callback } of due) callback();
}

test('the outbox delivers the first entries at once, and batches those that follow closely, in order', () => {
  outbox.add([entry(1), entry(2)]);
  expect(told).toEqual([[1, 2]]);
  nowMs += 1;
  outbox.add([entry(3)]);
  outbox.add([entry(4), entry(5)]);
  expect(told.length).toBe(1);
  passTo(1_000 + pauseMs);
  expect(told).toEqual([
    [1, 2],
    [3, 4, 5],
  ]);
  nowMs += pauseMs;
  outbox.add([entry(6)]);
  expect(told.at(-1)).toEqual([6]);
});

test('the outbox delivers entries that a caller waits for at once, together with the entries queued before them', () => {
  outbox.add([entry(1)]);
  outbox.add([entry(2)]);
  outbox.add([entry(3, own)]);
  expect(told).toEqual([[1], [2, 3]]);
  passTo(nowMs + pauseMs);
  expect(told.length).toBe(2);
});

test('the outbox delivers at once when the queue reaches its batch or byte limit', () => {
  outbox.add([entry(1)]);
  for (let index = 2; index < 2 + maxWaitingBatches; index++) outbox.add([entry(index)]);
  expect(told.map(({ length }) => length)).toEqual([1, maxWaitingBatches]);
  outbox.add([entry(100, 1, 1 << 20)]);
  expect(told.at(-1)).toEqual([100]);
});

test('flush delivers the queued entries once', () => {
  outbox.add([entry(1)]);
  outbox.add([entry(2)]);
  outbox.flush();
  outbox.flush();
  expect(told).toEqual([[1], [2]]);
});
