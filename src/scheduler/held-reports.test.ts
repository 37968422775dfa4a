import { expect, test } from 'vitest';
import { ManualClock } from '../lib/clock.ts';
import { HeldReports, longestHoldMs } from './held-reports.ts';

function setUp(isPressed: boolean) {
  const clock = new ManualClock();
  const state = { isPressed, told: [] as string[] };
  const held = new HeldReports(clock, () => state.isPressed);
  const add = (key: string, text = key) => held.add(key, async () => void state.told.push(text));
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 100) clock.advance(Math.min(left, 100));
    await new Promise(setImmediate);
  };
  return { state, held, add, pass };
}

test('an idle scheduler immediately reports why a pod is pending', () => {
  const { state, add } = setUp(false);
  add('a');
  expect(state.told).toEqual(['a']);
});

test("a busy scheduler later sends only each pod's last report, and none for a placed pod", async () => {
  const { state, held, add, pass } = setUp(true);
  add('a', 'first');
  add('a', 'last');
  add('placed');
  await pass(1_000);
  expect(state.told).toEqual([]);
  held.drop('placed');
  state.isPressed = false;
  await pass(200);
  expect(state.told).toEqual(['last']);
});

test('a short pause between decisions does not release the reports', async () => {
  const { state, held, add, pass } = setUp(true);
  add('a');
  state.isPressed = false;
  for (let i = 0; i < 10; i++) {
    await pass(60);
    held.drop(`placed-${i}`);
  }
  expect(state.told).toEqual([]);
  await pass(200);
  expect(state.told).toEqual(['a']);
});

test('a permanently busy scheduler sends all reports after the maximum delay', async () => {
  const { state, add, pass } = setUp(true);
  for (let i = 0; i < 200; i++) add(`early-${i}`);
  await pass(longestHoldMs);
  expect(state.told).toHaveLength(200);
  add('late');
  await pass(longestHoldMs);
  expect(state.told.at(-1)).toBe('late');
});

test('no reports are sent after close', async () => {
  const { state, held, add, pass } = setUp(true);
  add('a');
  held.close();
  await pass(longestHoldMs);
  expect(state.told).toEqual([]);
});
