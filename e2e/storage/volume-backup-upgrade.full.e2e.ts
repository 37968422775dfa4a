/**
 * Tests volume backups during an upgrade from the last release that writes no completion records, with masters first
 * and with agents first.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { VolumeBackup, VolumeBackupPolicy } from '../../src/api/volume-backups/types.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { hasRelease, Release } from '../support/released.ts';
import { VolumeApp } from '../support/volume-app.ts';

const released = '21eb6bf';
const timeoutMs = 600_000;
const describeData = 'cd /data; sha256sum file dir/*; stat -c "%n %a %u %s %Y" file dir/*; readlink link';

interface Taken {
  readonly id: string;
  readonly data: string;
}

let old: Release;
let cluster: Cluster;
let app: VolumeApp;
/** The backups taken so far, oldest first. */
let taken: Taken[];
let copies = 0;

const runOld = async (...args: string[]) => ((await old.run(cluster.dir, ...args)) as { stdout: string }).stdout;
const runNew = (...args: string[]) => cluster.must(...args);
const status = async () => (await cluster.trimast('status')).stdout;

/**
 * Changes the data, backs it up, and waits for the repository maintenance that follows, which may expire older backups.
 */
async function backUp(run: typeof runNew): Promise<void> {
  await app.sh('head -c 1000000 /dev/urandom >/data/file; head -c 999 /dev/urandom >>/data/dir/log');
  const data = await app.sh(describeData);
  const [, id] = /: backup ([0-9a-f]{8})/.exec(await run('volume', 'backup', 'create'))!;
  taken.push({ id: id!, data });
  await maintained();
}

async function maintained(): Promise<void> {
  const { finishedAt } = (await cluster.json<VolumeBackup>(`get volumebackup ${app.claim}`)).status!;
  const isMaintained = async () => {
    const { status } = await cluster.json<VolumeBackupPolicy>('get volumebackuppolicy default');
    if (status?.problem) throw new Error(status.problem);
    return status?.node === undefined && Date.parse(status!.finishedAt!) >= Date.parse(finishedAt!);
  };
  await waitFor('the maintenance', isMaintained, 120_000);
}

/** Checks which backups are listed as unverified and as verified. The arguments are indexes into `taken`. */
async function expectListed(unverified: number[], verified: number[]): Promise<void> {
  const listed: { id: string; isVerified: boolean }[] = JSON.parse(
    await runNew('volume', 'backup', 'list', app.claim, '-o', 'json'),
  );
  const indexes = (isVerified: boolean) =>
    listed
      .filter((one) => one.isVerified === isVerified)
      .map(({ id }) => taken.findIndex((one) => id.startsWith(one.id)));
  expect({ unverified: indexes(false), verified: indexes(true) }).toEqual({ unverified, verified });
}

/**
 * Restores into a new claim and checks its data. Without `--snapshot` in `flags`, the command must choose the given
 * backup by default.
 */
async function expectRestored(run: typeof runNew, { data }: Taken, ...flags: string[]): Promise<void> {
  const copy = new VolumeApp(cluster, `copy${++copies}`);
  await run('volume', 'backup', 'restore', app.claim, '--as', copy.claim, ...flags);
  await cluster.kubectl(`annotate pvc ${copy.claim} backup.trimast.io/skip=true`);
  await copy.apply();
  await copy.running();
  expect(await copy.sh(describeData)).toBe(data);
  await copy.remove();
}

/** Registers hooks that start a cluster of the released version with a retention of two backups, and take two. */
function useReleasedCluster(): void {
  beforeAll(async () => {
    [old, cluster, taken] = [new Release(released), new Cluster(), []];
    app = new VolumeApp(cluster, 'app');
    await runOld('up', '--masters', '1', '--workers', '1');
    await app.apply();
    await app.running();
    await app.sh('cd /data; mkdir dir; echo own >dir/own; chown 7 dir/own; chmod 640 dir/own; ln -s dir/own link');
    mkdirSync(join(cluster.dir, 'place'));
    await runOld('volume', 'backup', 'enable', '--to', join(cluster.dir, 'place'), '--keep', '2');
    await backUp(runOld);
    await backUp(runOld);
  }, timeoutMs);

  afterAll(async () => {
    await cluster.destroy();
    old.remove();
  });
}

describe.skipIf(!hasRelease(released))(`an upgrade from ${released}, masters first`, { timeout: timeoutMs }, () => {
  useReleasedCluster();

  test('with a new leader and an old agent, backups are unverified, none expires, and status says so', async () => {
    await runNew('restart', 'master-1');
    await backUp(runNew);
    await expectListed([0, 1, 2], []);
    const text = await status();
    expect(text).toContain('1 of 1 claims have a backup');
    expect(text).toContain('nothing is checked or expired until the agent of node "worker-1" is upgraded');
  });

  test('a trial restore by an old agent fails, and a restore works', async () => {
    const { code, stderr } = await cluster.trimast('volume', 'backup', 'verify', app.claim);
    expect([code, stderr]).toEqual([1, expect.stringContaining('upgrade it')]);
    expect(await status()).toContain('last good check: never, last good trial restore: never');
    await expectRestored(runNew, taken[2]!);
  });

  test('the upgraded agent restores old backups, which expire only once there are enough backups with a completion record', async () => {
    await runNew('restart', 'worker-1');
    await expectRestored(runNew, taken[0]!, '--snapshot', taken[0]!.id);
    // Enabling again makes the repository maintenance run now. The maintenance records the repository's ID, which makes
    // every claim due for a backup.
    await runNew('volume', 'backup', 'enable');
    const newBackup = async () => {
      const { phase, snapshot } = (await cluster.json<VolumeBackup>(`get volumebackup ${app.claim}`)).status!;
      return phase === 'Succeeded' && snapshot !== taken[2]!.id && snapshot;
    };
    taken.push({ id: await waitFor('a complete backup', newBackup, 120_000), data: taken[2]!.data });
    await maintained();
    await expectListed([0, 1, 2], [3]);
    await backUp(runNew);
    await expectListed([], [3, 4]);
    await runNew('volume', 'backup', 'verify', app.claim);
    expect(await status()).not.toMatch(/is upgraded|failed|trial restore: never/);
  });
});

describe.skipIf(!hasRelease(released))(`an upgrade from ${released}, agents first`, { timeout: timeoutMs }, () => {
  useReleasedCluster();

  test('under an old leader, a new agent writes completion records and expires nothing', async () => {
    await runNew('restart', 'worker-1');
    await backUp(runOld);
    await expectListed([0, 1], [2]);
    expect(await status()).toMatch(/1 of 1 claims have a backup.*until the masters are upgraded/s);
  });

  test("the old release's CLI restores backups taken by the old and by the new agent", async () => {
    await expectRestored(runOld, taken[0]!, '--snapshot', taken[0]!.id);
    await expectRestored(runOld, taken[2]!);
  });

  test('the upgraded leader owns the repository, and accepts the completion records written under the old leader', async () => {
    await runNew('restart', 'master-1');
    await expectRestored(runNew, taken[2]!);
    await backUp(runNew);
    await expectListed([], [2, 3]);
    expect(await status()).not.toMatch(/upgraded|only reads|failed/);
  });
});
