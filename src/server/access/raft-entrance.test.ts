import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Revocations } from '../../apiserver/authentication/revocations.ts';
import { ManualClock } from '../../lib/clock.ts';
import type { RemovedPeer } from '../../raft/types.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { guardRaftPort, leaseMs, renewEveryMs } from './raft-entrance.ts';
import { RevokedIdentities } from './revoked-identities.ts';

/** Starts a replica with revocations for a user and for m3, which is not a member. */
async function start(hasQuorum: boolean) {
  const clock = new ManualClock(1_000);
  const members = new Set<string>();
  const revocations = new Revocations({
    store: createMemoryStore().store,
    clock,
    isMaster: (name) => members.has(name),
  });
  for (const name of ['alice', 'trimast:master:m3']) await revocations.revoke(name);
  const revoked = new RevokedIdentities(revocations);
  revoked.refresh();
  const state = { hasQuorum, removed: [] as readonly RemovedPeer[], untilMs: 0 };
  const raft = {
    readBarrier: () => (state.hasQuorum ? Promise.resolve() : Promise.reject(new Error('no leader'))) as never,
    refusePeers(removed: readonly RemovedPeer[], durationMs: number) {
      Object.assign(state, { removed, untilMs: clock.monotonicMs() + durationMs });
    },
  };
  guardRaftPort(raft, revoked, clock, new AbortController().signal);
  async function refusedAfter(durationMs: number): Promise<string[]> {
    await turn();
    for (let passedMs = 0; passedMs < durationMs; passedMs += renewEveryMs) {
      clock.advance(renewEveryMs);
      await turn();
    }
    return clock.monotonicMs() < state.untilMs ? state.removed.map(({ name }) => name) : [];
  }
  return { state, members, revoked, refusedAfter };
}

test('a removed master is refused while a quorum confirms its removal, and accepted once it is added again', async () => {
  const { members, revoked, refusedAfter } = await start(true);
  expect([await refusedAfter(0), await refusedAfter(10 * leaseMs)]).toEqual([['m3'], ['m3']]);
  members.add('m3');
  revoked.refresh();
  expect(await refusedAfter(0)).toEqual([]);
  expect(revoked.current()).toEqual([{ name: 'alice', cutoffMs: 1_000 }]);
});

test('a partitioned replica, which may have missed a readmission, soon stops refusing peers', async () => {
  const { state, refusedAfter } = await start(true);
  expect(await refusedAfter(0)).toEqual(['m3']);
  state.hasQuorum = false;
  expect(await refusedAfter(leaseMs)).toEqual([]);
  state.hasQuorum = true;
  expect(await refusedAfter(renewEveryMs)).toEqual(['m3']);
});

test('a replica that starts without a quorum refuses no peer, because its data may be outdated', async () => {
  const { refusedAfter } = await start(false);
  expect([await refusedAfter(0), await refusedAfter(leaseMs)]).toEqual([[], []]);
});
