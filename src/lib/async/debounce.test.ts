import { expect, it } from 'vitest';
import { ManualClock } from '../clock.ts';
import { Debounce } from './debounce.ts';

function lullOf(clock: ManualClock) {
  const timesMs: number[] = [];
  const lull = new Debounce({ clock, quietMs: 100, mostMs: 350, onLull: () => timesMs.push(clock.monotonicMs()) });
  return { lull, timesMs };
}

it('fires once, after a quiet period', () => {
  const clock = new ManualClock();
  const { lull, timesMs } = lullOf(clock);
  lull.disturb();
  clock.advance(1_000);
  expect(timesMs).toEqual([]);
  lull.await();
  clock.advance(60);
  lull.disturb();
  clock.advance(60);
  lull.await();
  clock.advance(1_000);
  expect(timesMs).toEqual([1_220]);
});

it('honors a custom quiet period, even one requested before the timer starts', () => {
  const clock = new ManualClock();
  const { lull, timesMs } = lullOf(clock);
  lull.disturb(200);
  lull.await();
  clock.advance(1_000);
  lull.await();
  lull.disturb(1_000);
  clock.advance(1_000);
  expect(timesMs).toEqual([200, 1_350]);
});

it('waits while the process is busy, up to the maximum delay', () => {
  const clock = new ManualClock();
  const timesMs: number[] = [];
  const isBusy = () => clock.monotonicMs() < 150 || clock.monotonicMs() > 1_000;
  const lull = new Debounce({
    clock,
    isBusy,
    quietMs: 100,
    mostMs: 350,
    onLull: () => timesMs.push(clock.monotonicMs()),
  });
  lull.await();
  clock.advance(1_001);
  lull.await();
  clock.advance(1_000);
  expect(timesMs).toEqual([200, 1_351]);
});

it('fires at the maximum delay, and then starts over', () => {
  const clock = new ManualClock();
  const { lull, timesMs } = lullOf(clock);
  for (let i = 0; i < 16; i++) {
    lull.await();
    clock.advance(50);
  }
  expect(timesMs).toEqual([350, 700]);
  lull.cancel();
  clock.advance(1_000);
  expect(timesMs).toEqual([350, 700]);
});

it('checks isBusy even if the timer fires slightly early', () => {
  class EarlyClock extends ManualClock {
    override setTimer(delayMs: number, callback: () => void) {
      return super.setTimer(delayMs - 0.5, callback);
    }
  }
  const clock = new EarlyClock();
  const timesMs: number[] = [];
  const onLull = () => timesMs.push(clock.monotonicMs());
  new Debounce({ clock, quietMs: 100, mostMs: 350, isBusy: () => true, onLull }).await();
  clock.advance(1_000);
  expect(timesMs).toEqual([349.5]);
});
