import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { ManualClock } from '../../lib/clock.ts';
import type { Leadership } from '../../raft/types.ts';
import {
  busyUnconfirmedLimitMs,
  leaderlessLimitMs,
  type ServingOptions,
  ServingState,
  unconfirmedLimitMs,
} from './serving-state.ts';

async function start(options: Partial<ServingOptions> = {}) {
  const clock = new ManualClock();
  const cluster = { leadership: { term: 1, leaderId: 1, isLeader: false } as Leadership, hasQuorum: true };
  let notify = (_: Leadership): void => undefined;
  const raft: ServingOptions['raft'] = {
    leadership: () => cluster.leadership,
    onLeadership(listener) {
      notify = listener;
      return () => undefined;
    },
    async readBarrier() {
      if (!cluster.hasQuorum || cluster.leadership.leaderId === undefined) throw new Error('no quorum');
    },
  };
  const state = new ServingState({ raft, clock, signal: new AbortController().signal, ...options });
  expect(state.phase).toBe('starting');
  await turn();
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      clock.advance(100);
      await turn();
    }
  };
  const elect = async (leaderId: number | undefined) => {
    cluster.leadership = { term: cluster.leadership.term + 1, leaderId, isLeader: false };
    notify(cluster.leadership);
    await turn();
  };
  return { state, cluster, pass, elect };
}

test('repeated short elections close no watch', async () => {
  const { state, pass, elect } = await start();
  const watch = state.watchSignal();
  for (let round = 0; round < 10; round++) {
    await elect(undefined);
    await pass(2_000);
    await elect(2);
    await pass(1_000);
  }
  expect(watch.aborted).toBe(false);
  expect(state.phase).toBe('serving');
});

test('without a leader watches end, and are served again only after a successful read', async () => {
  const { state, cluster, pass, elect } = await start();
  const watch = state.watchSignal();
  await elect(undefined);
  await pass(leaderlessLimitMs);
  expect([state.phase, watch.aborted, state.watchSignal().aborted]).toEqual(['leaderless', true, true]);
  cluster.hasQuorum = false;
  await elect(2);
  await pass(1_000);
  expect(state.staleReason()).toBeDefined();
  cluster.hasQuorum = true;
  await pass(500);
  expect([state.staleReason(), state.watchSignal().aborted]).toEqual([undefined, false]);
});

test('a master that knows a leader but cannot read becomes isolated, after a longer limit if it is busy', async () => {
  for (const [isBusy, limitMs] of [
    [false, unconfirmedLimitMs],
    [true, busyUnconfirmedLimitMs],
  ] as const) {
    const { state, cluster, pass } = await start({ isBusy: () => isBusy });
    cluster.hasQuorum = false;
    await pass(limitMs - 500);
    expect(state.phase).toBe('serving');
    await pass(500);
    expect([state.phase, state.watchSignal().aborted]).toEqual(['isolated', true]);
  }
});

test('an election on slow disks ends no watch', async () => {
  const { state, pass, elect } = await start({ slowElectionMs: () => 10_000 });
  await elect(undefined);
  await pass(11_000);
  expect(state.watchSignal().aborted).toBe(false);
});
