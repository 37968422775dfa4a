import { expect, test } from 'vitest';
import type { ApiClient } from '../client/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import type { Leadership } from '../raft/types.ts';
import {
  firstPreparePauseMs,
  type LeaderLoop,
  preparePauseMs,
  runLeaderLoops,
  takeoverPauseMs,
} from './leader-loops.ts';

const nobody: Leadership = { term: 0, leaderId: undefined, isLeader: false };
const turns = async () => {
  for (let turn = 0; turn < 10; turn++) await new Promise((resolve) => setImmediate(resolve));
};

function play() {
  const clock = new ManualClock();
  const running = new Set<string>();
  const prepared: AbortSignal[] = [];
  const loop = (name: string, urgent = false): LeaderLoop => ({
    name,
    urgent,
    ...(urgent && { prepare: (signal: AbortSignal) => void prepared.push(signal) }),
    start({ signal }) {
      running.add(name);
      signal.addEventListener('abort', () => running.delete(name));
    },
  });
  let tell: (leadership: Leadership) => void = () => undefined;
  const proposer = {
    leadership: () => nobody,
    onLeadership(listener: typeof tell) {
      tell = listener;
      return () => undefined;
    },
  };
  const loops = [loop('first'), loop('second'), loop('address', true)];
  const { stop } = runLeaderLoops({ proposer, clientFor: () => ({}) as ApiClient, loops, clock, logger: silentLogger });
  return { clock, running, prepared, stop, lead: (leadership: Leadership) => tell(leadership) };
}

test('the first leader of a cluster starts its loops at once, and they end with its leadership', async () => {
  const { running, lead } = play();
  lead({ term: 1, leaderId: 1, isLeader: false });
  lead({ term: 1, leaderId: 1, isLeader: true });
  await turns();
  expect([...running].sort()).toEqual(['address', 'first', 'second']);
  lead({ term: 2, leaderId: 2, isLeader: false });
  expect(running.size).toBe(0);
});

test('after a failover, only urgent loops start before the takeover pause is over', async () => {
  const { clock, running, lead } = play();
  lead({ term: 1, leaderId: 2, isLeader: false });
  lead({ term: 2, leaderId: undefined, isLeader: false });
  lead({ term: 2, leaderId: 1, isLeader: false });
  lead({ term: 2, leaderId: 1, isLeader: true });
  await turns();
  expect([...running]).toEqual(['address']);
  clock.advance(takeoverPauseMs);
  await turns();
  expect([...running].sort()).toEqual(['address', 'first', 'second']);
});

test('loops of a leadership that has ended meanwhile never start', async () => {
  const { clock, running, lead } = play();
  lead({ term: 1, leaderId: 2, isLeader: false });
  lead({ term: 2, leaderId: 1, isLeader: true });
  lead({ term: 3, leaderId: 2, isLeader: false });
  clock.advance(takeoverPauseMs);
  await turns();
  expect(running.size).toBe(0);
});

test('a follower prepares once for its next leadership, and the preparation ends with that leadership', async () => {
  const { clock, running, prepared, stop, lead } = play();
  lead({ term: 1, leaderId: 2, isLeader: false });
  clock.advance(firstPreparePauseMs - 1);
  expect(prepared).toHaveLength(0);
  clock.advance(1);
  expect(prepared).toHaveLength(1);
  lead({ term: 3, leaderId: 2, isLeader: false });
  clock.advance(preparePauseMs);
  expect(prepared).toHaveLength(1);
  lead({ term: 4, leaderId: 1, isLeader: true });
  await turns();
  expect([...running]).toEqual(['address']);
  expect(prepared[0]!.aborted).toBe(false);
  lead({ term: 5, leaderId: 2, isLeader: false });
  expect(prepared[0]!.aborted).toBe(true);
  clock.advance(preparePauseMs - 1);
  expect(prepared).toHaveLength(1);
  clock.advance(1);
  expect(prepared).toHaveLength(2);
  stop();
  expect(prepared[1]!.aborted).toBe(true);
});

test('a master that becomes leader before the preparation delay prepares nothing', () => {
  const { clock, prepared, lead } = play();
  lead({ term: 1, leaderId: 2, isLeader: false });
  lead({ term: 2, leaderId: 1, isLeader: true });
  clock.advance(preparePauseMs);
  expect(prepared).toHaveLength(0);
});
