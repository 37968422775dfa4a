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

test('with nothing else to do it is told at once', () => {
  const { state, add } = setUp(false);
  add('a');
  expect(state.told).toEqual(['a']);
});

test('afterwards only the last word is told, and none of a pod that was placed', async () => {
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

test('a short pause between decisions is no lull', async () => {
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

test('a scheduler that is never done tells all of them in the end, again and again', async () => {
  const { state, add, pass } = setUp(true);
  for (let i = 0; i < 200; i++) add(`early-${i}`);
  await pass(longestHoldMs);
  expect(state.told).toHaveLength(200);
  add('late');
  await pass(longestHoldMs);
  expect(state.told.at(-1)).toBe('late');
});

test('who leads no more tells nothing', async () => {
  const { state, held, add, pass } = setUp(true);
  add('a');
  held.close();
  await pass(longestHoldMs);
  expect(state.told).toEqual([]);
});
