import { expect, test } from 'vitest';
import type { Lease } from '../api/generated/types/coordination-v1.ts';
import { resources } from '../api/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger as logger } from '../lib/logger.ts';
import { Prng } from '../lib/prng.ts';
import { delay } from './backoff.ts';
import { defaultElectionTimes, LeaderElection } from './leader-election.ts';
import { FakeApiClient } from './testing/fake-api-client.ts';

const lease = { namespace: 'kube-system', name: 'l' };
const turn = () => new Promise((resolve) => setImmediate(resolve));

function setUp() {
  const clock = new ManualClock(1_000_000);
  const client = new FakeApiClient(clock);
  const candidate = (identity: string, its = client) =>
    new LeaderElection({ client: its, lease, identity, clock, logger, random: () => 0.5 });
  const pass = async (ms: number, stepMs = 100) => {
    for (let passed = 0; passed < ms; passed += stepMs) {
      clock.advance(stepMs);
      await turn();
    }
  };
  return { clock, client, candidate, pass, spec: () => client.find<Lease>(resources.leases, lease)?.spec };
}

test('the leader renews, and another candidate takes over once the lease is unchanged for its duration', async () => {
  const { candidate, pass, spec } = setUp();
  const [a, b] = [candidate('a'), candidate('b')];
  const endOfA = new AbortController();
  const end = new AbortController();
  expect(await a.acquire(endOfA.signal)).toBe(true);
  void a.hold(endOfA.signal);
  let hasB = false;
  void b.acquire(end.signal).then((leads) => {
    hasB = leads;
  });
  await pass(60_000);
  expect([a.isLeading, hasB, b.holder]).toEqual([true, false, 'a']);
  // Simulates a killed leader, which does not release the lease.
  endOfA.abort();
  await pass(defaultElectionTimes.leaseDurationMs - 3_000);
  expect(hasB).toBe(false);
  await pass(10_000);
  expect([hasB, b.isLeading, a.isLeading]).toEqual([true, true, false]);
  expect(spec()).toMatchObject({ holderIdentity: 'b', leaseDurationSeconds: 15, leaseTransitions: 1 });
  end.abort();
});

test('a released lease can be acquired without waiting for it to expire', async () => {
  const { candidate, pass } = setUp();
  const [a, b] = [candidate('a'), candidate('b')];
  const { signal } = new AbortController();
  await a.acquire(signal);
  const taken = b.acquire(signal);
  await pass(5_000);
  await a.release();
  expect(a.isLeading).toBe(false);
  await pass(6_000);
  expect(await taken).toBe(true);
});

test('a leader whose renewals get no response stops leading at the renew deadline', async () => {
  const { client, candidate, pass } = setUp();
  const a = candidate('a');
  const { signal } = new AbortController();
  await a.acquire(signal);
  let isHeld = true;
  void a.hold(signal).then(() => {
    isHeld = false;
  });
  client.intercept = () => new Promise(() => {});
  await pass(defaultElectionTimes.renewDeadlineMs - 100);
  expect([isHeld, a.isLeading]).toEqual([true, true]);
  await pass(200);
  expect([isHeld, a.isLeading]).toEqual([false, false]);
});

test('a process that was paused past the renew deadline no longer considers itself leader', async () => {
  const { clock, candidate } = setUp();
  const a = candidate('a');
  await a.acquire(new AbortController().signal);
  clock.advance(defaultElectionTimes.renewDeadlineMs);
  expect(a.isLeading).toBe(false);
});

test('the leader recreates a deleted lease', async () => {
  const { client, candidate, pass, spec } = setUp();
  const a = candidate('a');
  const end = new AbortController();
  await a.acquire(end.signal);
  void a.hold(end.signal);
  client.remove(resources.leases, lease);
  await pass(3_000);
  expect([a.isLeading, spec()?.holderIdentity]).toEqual([true, 'a']);
  end.abort();
});

test('timings that would allow two leaders are rejected', () => {
  const options = { client: new FakeApiClient(), lease, identity: 'a', logger };
  const times = { ...defaultElectionTimes, renewDeadlineMs: 15_000 };
  expect(() => new LeaderElection({ ...options, times })).toThrow('longer than the renew deadline');
});

test.each([1, 2, 3])('there are never two leaders, despite delayed and lost requests: seed %i', async (seed) => {
  const { clock, client, candidate, pass } = setUp();
  const random = new Prng(seed);
  // Each request may be delayed or lost, or its response may be lost.
  const unsteady = new Proxy(client, {
    get:
      (target, verb) =>
      async (...args: unknown[]) => {
        const wait = () => delay(clock, random.integer(0, random.chance(0.1) ? 20_000 : 500));
        await wait();
        if (random.chance(0.1)) throw new Error('lost');
        const answer = await (Reflect.get(target, verb) as (...args: unknown[]) => unknown).apply(target, args);
        await wait();
        if (random.chance(0.1)) throw new Error('answer lost');
        return answer;
      },
  });
  const end = new AbortController();
  const candidates = ['a', 'b', 'c'].map((name) => candidate(name, unsteady));
  const leaders = new Set();
  for (const one of candidates)
    void (async () => {
      while (await one.acquire(end.signal)) {
        leaders.add(one);
        const leaves = new AbortController();
        clock.setTimer(random.integer(1_000, 120_000), () => leaves.abort());
        await one.hold(leaves.signal);
        if (random.chance(0.5)) await one.release();
        await delay(clock, random.integer(0, 30_000));
      }
    })();
  for (let round = 0; round < 2_000; round++) {
    await pass(500, 500);
    expect(candidates.filter(({ isLeading }) => isLeading).length).toBeLessThanOrEqual(1);
  }
  end.abort();
  expect(leaders.size).toBeGreaterThan(1);
});
