import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { Leadership } from '../../raft/types.ts';
import { explainNoLeader, type Presence, watchForLeader } from './leader-watch.ts';

const others = (presences: Record<string, Presence>) => new Map(Object.entries(presences));

test('explainNoLeader names the missing masters and the remedy, or suspects the Raft port if a majority responds', () => {
  expect(explainNoLeader(others({ a: 'silent', b: 'silent' }))).toMatch(
    /^nobody leads: a and b do not answer, and 2 of 3 .* "trimast recover"/,
  );
  expect(explainNoLeader(others({ a: 'silent', b: 'blank' }))).toMatch(/a does not answer, b has no data, and 2 of 3/);
  expect(explainNoLeader(others({}))).toContain('this only master');
  expect(explainNoLeader(others({ a: 'silent', b: 'answers' }))).toMatch(/though b answers: .* port for consensus/);
});

test('watchForLeader reports a prolonged lack of a leader, and clears the problem once there is one', async () => {
  const ending = new AbortController();
  let leadership: Leadership = { term: 1, leaderId: 2, isLeader: false };
  let listener: (now: Leadership) => void = () => undefined;
  const change = (leaderId: number | undefined) => {
    leadership = { ...leadership, leaderId };
    listener(leadership);
  };
  const asked = Promise.withResolvers<void>();
  const watch = watchForLeader({
    raft: {
      leadership: () => leadership,
      onLeadership(given) {
        listener = given;
        return () => undefined;
      },
    },
    async others() {
      asked.resolve();
      return others({ a: 'silent', b: 'silent' });
    },
    logger: silentLogger,
    signal: ending.signal,
    pauseMs: 1,
  });
  expect(watch.problem()).toBeUndefined();
  change(undefined);
  await asked.promise;
  await new Promise((resolve) => setImmediate(resolve));
  expect(watch.problem()).toContain('a and b do not answer');
  change(1);
  expect(watch.problem()).toBeUndefined();
  ending.abort();
});
