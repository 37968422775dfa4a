import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { Holding } from '../../raft/index.ts';
import type { Leadership, RaftStatus } from '../../raft/types.ts';
import { watchForNextEpoch } from './next-epoch-watch.ts';

const status = { memberId: 3, lastTerm: 2, lastIndex: 9, learners: [] } as unknown as RaftStatus;

/**
 * Runs the watch with the other masters' states that `say` returns for each second. `done` resolves to the watch's
 * action.
 */
function watch(say: (second: number, proposed: number | undefined) => Record<number, Holding>, voters = [1, 2, 3]) {
  const ending = new AbortController();
  const { promise, resolve } = Promise.withResolvers<string>();
  let second = 0;
  let leadership: Leadership = { term: 2, leaderId: undefined, isLeader: false };
  let listener: (now: Leadership) => void = () => undefined;
  const watching = watchForNextEpoch({
    epoch: 1,
    afterMs: 10_000,
    raft: {
      leadership: () => leadership,
      onLeadership(given) {
        listener = given;
        return () => undefined;
      },
      status: async () => ({ ...status, voters }),
    },
    nameOf: (id) => `m${id}`,
    async ask() {
      second++;
      return new Map(Object.entries(say(second, watching.proposed())).map(([id, one]) => [Number(id), one]));
    },
    logger: silentLogger,
    signal: ending.signal,
    onBegin: (epoch) => resolve(`begins ${epoch}`),
    onFollow: (name, epoch) => resolve(`follows ${name} in ${epoch}`),
    pauseMs: 0,
    nowMs: () => second * 1_000,
  });
  const lead = (leaderId: number | undefined) => {
    leadership = { ...leadership, leaderId };
    listener(leadership);
  };
  return { watching, done: promise, second: () => second, lead, stop: () => ending.abort() };
}

const blank = (epoch = 1, proposer?: number): Holding => ({
  type: 'blank',
  known: { epoch, ...(proposer !== undefined && { proposer }) },
});

test('proposes an epoch after recoverAfterMs, and starts it when the others have adopted it', async () => {
  let proposedAt = 0;
  const { done, second } = watch((now, proposed) => {
    if (proposed !== undefined) proposedAt ||= now;
    // One master restarts and misses a query.
    const one: Holding = now === 13 ? { type: 'silent' } : blank(proposed, proposed && 3);
    return { 1: one, 2: now < 15 ? blank() : blank(proposed, 3) };
  });
  expect(await done).toMatch(/^begins \d{8,}$/);
  expect(proposedAt).toBe(12);
  expect(second()).toBe(15);
});

test('waits while a silent master may still have its data, and follows a master that has started a later epoch', async () => {
  const { done, watching } = watch((now) =>
    now < 30
      ? { 1: blank(), 2: { type: 'silent' } }
      : { 2: { type: 'data', epoch: 8, end: { lastTerm: 1, lastIndex: 1 } } },
  );
  expect(await done).toBe('follows m2 in 8');
  expect(watching.proposed()).toBeUndefined();
});

test('withdraws its proposal when a leader appears', async () => {
  const { watching, lead, second, stop } = watch(() => ({ 1: blank(), 2: blank() }));
  await expect.poll(() => watching.proposed()).toBeGreaterThan(1);
  expect(watching.problem()).toContain('waits for m1 and m2');
  lead(2);
  expect([watching.proposed(), watching.problem()]).toEqual([undefined, undefined]);
  const asked = second();
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(second()).toBeLessThanOrEqual(asked + 1);
  stop();
});

test.for([
  ['all other', blank()],
  ['most', { type: 'data', epoch: 1, end: { lastTerm: 2, lastIndex: 5 } }],
] as const)('warns that %s masters have lost their data, according to their responses', async ([who, fifth]) => {
  let warning: string | undefined;
  const { watching, stop } = watch(() => {
    warning ??= watching.problem();
    return { 1: blank(), 2: blank(), 4: blank(), 5: fifth };
  }, [1, 2, 3, 4, 5]);
  await expect.poll(() => warning).toBeDefined();
  stop();
  expect(warning).toMatch(new RegExp(`^${who} masters have lost their data`));
});
