import { setImmediate as turn } from 'node:timers/promises';
import { afterEach, expect, test, vi } from 'vitest';
import type { Health, HealthCheckOptions } from '../../lb/health-check.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { type MasterReadinessOptions, MasterReadinessWatch } from './master-readiness.ts';

const checks = vi.hoisted(() => new Map<string, HealthCheckOptions['onResult']>());
vi.mock('../../lb/health-check.ts', () => ({
  startHealthCheck({ host, onResult }: HealthCheckOptions) {
    checks.set(host, onResult);
    return () => checks.delete(host);
  },
}));

let term: AbortController;
afterEach(() => term.abort());

/** Starts the watch on the leader m1. */
function lead(count = 3) {
  term = new AbortController();
  const clock = new ManualClock();
  const members = [1, 2, 3].slice(0, count).map((id) => ({ id, name: `m${id}`, apiAddress: `m${id}:6443` }));
  const others = members.slice(1);
  const inactive = new Set<number>();
  const warnings: string[] = [];
  const watch = new MasterReadinessWatch({
    memberId: 1,
    raft: { status: async () => ({ peers: others.map(({ id }) => ({ id, active: !inactive.has(id) })) }) },
    directory: { list: () => members, others: () => others, onChange: () => undefined },
    logger: { info: silentLogger.info, warn: (_: unknown, message: string) => warnings.push(message) },
    clock,
    signal: term.signal,
  } as unknown as MasterReadinessOptions);
  return {
    inactive,
    warnings,
    report: (host: string, state: Health['state']) => checks.get(host)?.({ state, reason: state }),
    verdicts: () => members.map(({ apiAddress }) => watch.isReady(apiAddress)),
    async pass(seconds: number) {
      for (let left = seconds; left > 0; left--) {
        await turn();
        clock.advance(1_000);
      }
      await turn();
    },
  };
}

test('the leader is withdrawn while its own /readyz fails, but only while another master is known to be ready', () => {
  const { report, verdicts } = lead();
  expect(verdicts()).toEqual([true, undefined, undefined]);
  report('m1', 'unready');
  expect(verdicts()).toEqual([true, undefined, undefined]);
  report('m2', 'ready');
  report('m3', 'unready');
  expect(verdicts()).toEqual([false, true, false]);
  report('m2', 'unready');
  expect(verdicts()).toEqual([true, false, false]);
  report('m2', 'ready');
  report('m1', 'ready');
  expect(verdicts()).toEqual([true, true, false]);
});

test('a single master does not check itself', () => {
  expect(lead(1).verdicts()).toEqual([true]);
  expect(checks.size).toBe(0);
});

test('a withdrawn master whose checks a firewall drops is restored after uninterrupted Raft activity', async () => {
  const { report, verdicts, inactive, pass, warnings } = lead();
  report('m2', 'late');
  inactive.add(2);
  await pass(60);
  inactive.clear();
  await pass(20);
  expect(verdicts()[1]).toBe(false);
  await pass(20);
  expect(verdicts()[1]).toBe(true);
  expect(warnings.at(-1)).toContain('firewall');
});

test('a withdrawn master that takes part in Raft but refuses connections stays withdrawn, with one warning', async () => {
  const { report, verdicts, pass, warnings } = lead();
  report('m2', 'unready');
  report('m2', 'unreachable');
  await pass(90);
  expect(verdicts()[1]).toBe(false);
  expect(warnings.filter((message) => message.includes('firewall'))).toHaveLength(1);
});
