import { expect, it } from 'vitest';
import { ManualClock } from '../clock.ts';
import { Debounce } from './debounce.ts';

function lullOf(clock: ManualClock) {
  const timesMs: number[] = [];
  const lull = new Debounce({ clock, quietMs: 100, mostMs: 350, onLull: () => timesMs.push(clock.monotonicMs()) });
  return { lull, timesMs };
}

it('comes once, when nothing has happened for a while', () => {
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

it('waits as long as somebody asks for, also from before', () => {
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

it('waits while others are busy, though not for ever', () => {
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

it('does not wait for ever, and begins anew afterwards', () => {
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

it('asks whether others are busy also when its timer comes a hair early', () => {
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
