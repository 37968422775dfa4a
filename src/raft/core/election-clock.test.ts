import { expect, test } from 'vitest';
import { ElectionClock } from './election-clock.ts';

function pass(clock: ElectionClock, ticks: number): void {
  for (let count = 0; count < ticks; count++) clock.tick(0);
}

test("the election clock stretches the timeout to twice the leader's longest recent silence, up to a limit and for a limited time", () => {
  const clock = new ElectionClock([15, 30]);
  clock.tick(0);
  /** The final tick updates the range and counts as the first tick of the next silence. */
  const silence = (ticks: number) => {
    pass(clock, ticks - 1);
    clock.heard();
    clock.tick(0);
    return clock.range;
  };
  expect(silence(6)).toEqual([15, 30]);
  expect(silence(12)).toEqual([24, 48]);
  expect(silence(20)).toEqual([40, 80]);
  expect(silence(6)).toEqual([40, 80]);
  expect(silence(1_000)).toEqual([90, 180]);
  for (let count = 0; count < 1_200; count++) silence(5);
  expect(clock.range).toEqual([15, 30]);
});

test("the silence before a new leader's first message does not stretch the timeout", () => {
  const clock = new ElectionClock([15, 30]);
  pass(clock, 28);
  clock.restart();
  pass(clock, 1);
  expect(clock.range).toEqual([15, 30]);
});
