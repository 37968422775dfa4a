/** Tests that failed and stale backups appear on the dashboard's overview. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { volumeBackupDefinitions } from '../../src/api/volume-backups/definitions.ts';
import { type BackupStatus, backupApiVersion } from '../../src/api/volume-backups/types.ts';
import { barriersEverywhere, openBrowser, signIn } from '../support/browser.ts';
import { Cluster } from '../support/cluster.ts';
import { problemRows } from '../support/problems.ts';

const cluster = new Cluster();
let browser: Awaited<ReturnType<typeof openBrowser>>;

const apply = (...items: readonly object[]) =>
  cluster.kubectl(
    'apply --server-side --force-conflicts -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  );
const polled = { timeout: 60_000 };
const hoursFromNow = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString();

async function setStatus(name: string, status: { [Field in keyof BackupStatus]: BackupStatus[Field] | null }) {
  await cluster.kubectl(
    `patch volumebackup/${name} --subresource=status --type=merge -p ${JSON.stringify({ status })}`,
  );
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--backup-schedule', '5s');
  // Without an export of the keys, the overview would warn about that.
  await cluster.must('backup', 'keys', join(cluster.dir, 'exported-keys'));
  await apply(...volumeBackupDefinitions);
  await cluster.kubectl('wait --for=condition=Established crd --all');
  browser = await openBrowser();
});
afterAll(async () => {
  await browser?.close();
  await cluster.destroy();
});

test("the overview and the claim's page show the current status of volume backups", async () => {
  const page = await signIn(browser, cluster);
  await page.getByRole('heading', { name: /^(No problems|Problems)$/ }).waitFor();
  await expect.poll(() => problemRows(page).allTextContents(), polled).toEqual([]);
  // No node runs backups here, so the test writes the statuses. The finalizer keeps the controller from removing the
  // VolumeBackups.
  const backupOf = (name: string) => {
    return { apiVersion: backupApiVersion, kind: 'VolumeBackup', metadata: { name, finalizers: ['example.com/keep'] } };
  };
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'uploads' }, spec };
  const policy = {
    ...{ apiVersion: backupApiVersion, kind: 'VolumeBackupPolicy', metadata: { name: 'default' } },
    spec: { to: join(cluster.dir, 'volume-backups'), schedule: '24h', keep: { last: 1 } },
  };
  await apply(policy, claim, ...['database', 'uploads', 'cache'].map(backupOf));
  await setStatus('database', { problem: 'AccessDenied', staleAt: hoursFromNow(1) });
  await setStatus('uploads', { lastSuccessAt: hoursFromNow(-12.5), staleAt: hoursFromNow(-1) });
  await setStatus('cache', { lastSuccessAt: hoursFromNow(-1), staleAt: hoursFromNow(1) });
  const rows = () => page.getByRole('listitem').filter({ hasText: 'backup of claim' }).allTextContents();
  const stale = expect.stringMatching(/uploads is stale \(last success: \d{4}-/);
  await expect.poll(rows, polled).toEqual([expect.stringMatching(/database failed: AccessDenied/), stale]);
  expect(await barriersEverywhere(page, 'backups')).toEqual([]);
  await setStatus('database', { problem: null });
  await expect.poll(rows, polled).toEqual([stale]);
  await page.goto(new URL('object/persistentvolumeclaims/default/uploads', page.url()).href);
  await page.getByText('Backup is stale').waitFor();
});

test('a state backup that cannot be written appears on the overview', async () => {
  const page = await signIn(browser, cluster);
  const directory = join(cluster.dir, 'backups');
  rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  writeFileSync(directory, '');
  const row = page.getByRole('listitem').filter({ hasText: 'Cluster state' });
  await row.getByText('the state backup failed:').waitFor({ timeout: 90_000 });
  await row.getByRole('link').click();
  await page.getByRole('heading', { name: 'Backups of the cluster state' }).waitFor();
});
