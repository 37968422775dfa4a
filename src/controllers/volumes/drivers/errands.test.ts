import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ApiError } from '../../../api/status.ts';
import type { TypedObject } from '../../../api/types.ts';
import { type Harness, harness, ManualClock } from '../../testing/harness.ts';
import { type Errand, Errands } from './errands.ts';

let h: Harness;
let clock: ManualClock;
let errands: Errands;
let woken: string[];
beforeEach(() => {
  clock = new ManualClock();
  h = harness(clock);
  woken = [];
  const wake = (objects: Iterable<unknown>, delayMs = 0) => {
    for (const object of objects) woken.push(`${(object as TypedObject).metadata!.uid} after ${delayMs}`);
  };
  errands = new Errands({ context: h.context, wake });
});
afterEach(() => h.stop());

const object = (uid: string): TypedObject => ({ metadata: { name: uid, uid } });
const errand = (driver: string, work: Errand['work'], node?: string): Errand => ({
  driver,
  node,
  work,
  failed: async () => undefined,
});
const nothing = async () => undefined;
const hang = () => new Promise<undefined>(() => undefined);

it('a hanging driver blocks no other driver and no other node', async () => {
  for (let i = 0; i < 100; i++) errands.begin(object(`hangs-${i}`), errand('slow', hang, 'a'));
  errands.begin(object('other'), errand('quick', nothing));
  errands.begin(object('elsewhere'), errand('slow', nothing, 'b'));
  errands.begin(object('late'), errand('slow', nothing, 'a'));
  await vi.waitFor(() => expect(woken).toEqual(expect.arrayContaining(['other after 0', 'elsewhere after 0'])));
  expect(woken).toHaveLength(2);
});

it('an object that changed during its background driver call is requeued immediately', async () => {
  const work = async () => ({ requeueAfterMs: 60_000 });
  errands.begin(object('same'), errand('d', work));
  errands.begin(object('changed'), errand('d', work));
  errands.begin(object('changed'), errand('d', work));
  await vi.waitFor(() => expect(woken.sort()).toEqual(['changed after 0', 'same after 60000']));
});

it('an unreachable driver is retried at least every 10 seconds', async () => {
  const work = vi.fn(async () => {
    throw new ApiError('ServiceUnavailable', 'the agent does not answer');
  });
  for (let tries = 1; tries < 12; tries++) {
    errands.begin(object('one'), errand('d', work));
    await vi.waitFor(() => expect(work).toHaveBeenCalledTimes(tries));
    await vi.waitFor(() => expect(woken).toHaveLength(tries));
    clock.advance(10_000);
  }
});

it('runs one background driver call per object at a time, and backs off after a failure', async () => {
  const work = vi.fn(async () => {
    throw new Error('no');
  });
  const failed = vi.fn(nothing);
  const failing = { ...errand('d', work), failed };
  expect(errands.begin(object('one'), failing)).toBeUndefined();
  expect(errands.begin(object('one'), failing)).toBeUndefined();
  await vi.waitFor(() => expect(woken).toEqual(['one after 0']));
  expect(work).toHaveBeenCalledTimes(1);
  expect(failed).toHaveBeenCalledTimes(1);
  expect(errands.begin(object('one'), failing)).toEqual({ requeueAfterMs: 1_000 });
  clock.advance(1_000);
  expect(errands.begin(object('one'), failing)).toBeUndefined();
  await vi.waitFor(() => expect(work).toHaveBeenCalledTimes(2));
});
