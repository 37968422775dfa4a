import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openTarget } from '../backup/index.ts';
import { systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { createMemoryStore } from '../store/testing/memory-proposer.ts';
import { startBackupLoop } from './backup-loop.ts';
import type { ClusterIdentity } from './cluster/cluster-identity.ts';

const past = 'trimast-c1-r5-20200101T000000Z.backup';
const future = 'trimast-c1-r7-29990101T000000Z.backup';

async function firstRound(schedule: string, existing: readonly string[]) {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-backups-'));
  const stop = new AbortController();
  onTestFinished(() => {
    stop.abort();
    rmSync(dir, { recursive: true });
  });
  for (const name of existing) writeFileSync(join(dir, name), '');
  const identity = { clusterId: 'c1' } as ClusterIdentity;
  const source = { store: createMemoryStore().store, takeSnapshot: () => [Buffer.from('state')], identity };
  const target = openTarget(dir, undefined);
  const status = startBackupLoop(stop, { schedule, keep: 1, target, source, clock: systemClock, logger: silentLogger });
  await expect.poll(() => status.nextAt ?? status.problem, { timeout: 20_000 }).toBeDefined();
  return { made: status.lastName, files: new Set(readdirSync(dir)) };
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
