import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { RaftStatus } from '../../raft/types.ts';
import { createProgressWatch, notReadyAfterMs, restartAfterMs } from './progress-watch.ts';

function setUp() {
  let nowMs = 0;
  let status = { appliedIndex: 5, snapshotIndex: 0, lastIndex: 5, receivedBytes: 0, leaderId: 1 as number | undefined };
  const stuck: string[] = [];
  const watch = createProgressWatch({
    raft: { status: async () => status as RaftStatus },
    logger: silentLogger,
    onStuck: (reason) => stuck.push(reason),
    nowMs: () => nowMs,
  });
  return {
    watch,
    stuck,
    async pass(ms: number, others: number, change: Partial<typeof status> = {}) {
      nowMs += ms;
      status = { ...status, ...change };
      watch.othersAt(others);
      await new Promise((resolve) => setImmediate(resolve));
    },
  };
}

test('a stalled replica becomes unready while others advance, and later requests a restart once', async () => {
  const { watch, stuck, pass } = setUp();
  await pass(0, 5);
  await pass(1, 9);
  await pass(notReadyAfterMs, 20);
  expect(watch.problem()).toMatch(/stood still at entry 5 .*others are at 20/);
  expect(stuck).toEqual([]);
  await pass(restartAfterMs, 30);
  await pass(1_000, 31);
  expect(stuck).toEqual([expect.stringContaining('others are at 30')]);
});

test('a replica is not stalled while it applies entries, receives or restores a snapshot, or is caught up', async () => {
  const { watch, stuck, pass } = setUp();
  await pass(0, 9);
  await pass(restartAfterMs, 20, { appliedIndex: 6, lastIndex: 6 });
  await pass(restartAfterMs, 20, { receivedBytes: 1 });
  await pass(restartAfterMs, 20, { snapshotIndex: 19 });
  await pass(restartAfterMs, 20);
  await pass(restartAfterMs, 20, { appliedIndex: 20 });
  await pass(restartAfterMs, 20);
  expect([watch.problem(), stuck]).toEqual([undefined, []]);
});

test('without a leader a stalled replica is not restarted, and is ready once it has caught up, even if no peer responds', async () => {
  const { watch, stuck, pass } = setUp();
  await pass(0, 6, { leaderId: undefined });
  await pass(10 * restartAfterMs, 0);
  expect(watch.problem()).toMatch(/others are at 6/);
  await pass(1_000, 6, { leaderId: 1 });
  await pass(1_000, 0, { appliedIndex: 6 });
  expect([watch.problem(), stuck]).toEqual([undefined, []]);
});
