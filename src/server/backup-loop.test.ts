import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { backupWarning } from '../backup/health.ts';
import { encodeBackup, type Manifest, openTarget } from '../backup/index.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { metrics } from '../lib/metrics/registry.ts';
import { createMemoryStore } from '../store/testing/memory-proposer.ts';
import { type BackupLoopOptions, startBackupLoop } from './backup-loop.ts';
import type { ClusterIdentity } from './cluster/cluster-identity.ts';

const past = 'trimast-c1-r5-20200101T000000Z.backup';
const future = 'trimast-c1-r7-29990101T000000Z.backup';

async function firstRound(schedule: string, existing: readonly string[], more: Partial<BackupLoopOptions> = {}) {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-backups-'));
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    rmSync(dir, { recursive: true });
  });
  const position = { clusterId: 'c1', epoch: 1, revision: 5, appliedIndex: 1, takenAt: '2020-01-01T00:00:00Z' };
  const manifest: Manifest = { format: 1, ...position, version: '1', compression: 'none' };
  const content = await Array.fromAsync(encodeBackup(manifest, ReadableStream.from([Buffer.from('state')])));
  for (const name of existing) writeFileSync(join(dir, name), Buffer.concat(content));
  const identity = { clusterId: 'c1' } as ClusterIdentity;
  const source = { store: createMemoryStore().store, takeSnapshot: () => [Buffer.from('state')], identity };
  const target = openTarget(dir, undefined);
  const status = startBackupLoop(stop, {
    schedule,
    keep: 1,
    target,
    source,
    clock: systemClock,
    logger: silentLogger,
    ...more,
  });
  const hasSettled = () => status.problem !== undefined || Date.parse(status.nextAt ?? '') > Date.now();
  await expect.poll(hasSettled, { timeout: 20_000 }).toBe(true);
  return { made: status.lastName, files: new Set(readdirSync(dir)), status, stop, dir };
}

test.each(['6h', '30 3 * * *'])(
  '%s: a backup dated in the future neither delays nor displaces a new one',
  async (schedule) => {
    const { made, files } = await firstRound(schedule, [past, future]);
    expect(files).toEqual(new Set([made, future]));
  },
);

test.each(['6h', '30 3 * * *'])('%s: the first backup is made at once', async (schedule) => {
  const { made, files } = await firstRound(schedule, []);
  expect(files).toEqual(new Set([made]));
});

test('with keepManual, retention deletes only scheduled backups', async () => {
  const scheduled = past.replace('.backup', '-scheduled.backup');
  const { made, files } = await firstRound('6h', [past, scheduled], { keepManual: true });
  expect(made).toMatch(/-scheduled\.backup$/);
  expect(files).toEqual(new Set([made, past]));
});

test('the first backup waits for notBefore, unless it is implausibly far in the future', async () => {
  const notBefore = new Date(Date.now() + 3_600_000).toISOString();
  const waiting = await firstRound('6h', [], { notBefore });
  expect([waiting.files.size, waiting.status.nextAt]).toEqual([0, notBefore]);
  expect((await firstRound('6h', [], { notBefore: '2999-01-01T00:00:00Z' })).files.size).toBe(1);
});

test('a backup that would fill the disk fails, keeps the older ones, and shows in status and metrics', async () => {
  const { files, status, stop } = await firstRound('6h', [past], { minFreeBytes: Number.MAX_SAFE_INTEGER });
  expect(files).toEqual(new Set([past]));
  expect(backupWarning(status, Date.now())).toMatch(/failed: a backup would leave less than .* is from 2020-01-01/);
  expect(metrics.text()).toMatch(/_failed 1\n.*_last_success_timestamp_seconds 1577836800\n.*_overdue 1\n/s);
  stop.abort();
  expect(metrics.text()).not.toContain('trimast_state_backup');
});

test('a backup that hangs becomes overdue', () => {
  const state = { nextAt: '2030-01-01T00:00:00Z' };
  expect(backupWarning(state, Date.parse('2030-01-01T00:10:00Z'))).toBeUndefined();
  expect(backupWarning(state, Date.parse('2030-01-01T00:20:00Z'))).toContain('overdue');
});

test('a running leader notices that its backup was overwritten', async () => {
  let nextRound = () => {};
  const setTimer = (_ms: number, run: () => void) => {
    nextRound = run;
    return () => undefined;
  };
  const clock = { nowMs: () => Date.now(), setTimer } as unknown as Clock;
  const { made, status, dir } = await firstRound('6h', [], { clock });
  writeFileSync(join(dir, made!), 'garbage');
  nextRound();
  await expect.poll(() => status.warning, { timeout: 5_000 }).toContain(made);
  expect(status.lastAt).toBeUndefined();
});
