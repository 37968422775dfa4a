import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { type BackupTarget, backupName, encodeBackup, type Manifest, openTarget } from '../../backup/index.ts';
import { TestS3Server } from '../../backup/testing/s3-server.ts';
import { laterEpoch } from '../../server/offline/later-than-all.ts';
import { emptySnapshot } from '../../server/offline/testing/empty-snapshot.ts';
import { backupRestore } from '../commands/backup-restore.ts';
import { Progress } from '../progress.ts';
import { findBackup } from './find-backup.ts';
import { findBackupAndKeys, readFromBackup, resumeFromBackup } from './from-backup.ts';
import { s3Access } from './s3-access.ts';

const s3 = new TestS3Server();
let dir: string;
let lines: string[];
const progress = Object.assign(new Progress(), { line: (text: string) => void lines.push(text) });

beforeAll(() => s3.listen());
afterAll(() => s3.close());
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-from-backup-'));
  lines = [];
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(dir, { recursive: true });
});

async function write(
  target: BackupTarget,
  clusterId: string,
  revision: number,
  year: number,
  epoch = 1,
): Promise<string> {
  const takenAt = `${year}-01-01T00:00:00.000Z`;
  const position = { clusterId, epoch, revision, appliedIndex: 1 };
  const manifest: Manifest = { format: 1, ...position, takenAt, version: '1', compression: 'none' };
  await target.write(
    backupName(manifest),
    encodeBackup(manifest, emptySnapshot(), () => undefined),
  );
  return backupName(manifest);
}

function writeKeys(clusterId: string, name = 'keys'): string {
  const { AWS_ENDPOINT_URL: endpoint, ...credentials } = s3.environment;
  const content = btoa(
    Object.entries(credentials)
      .map((pair) => pair.join('='))
      .join('\n'),
  );
  const config = { backup: { s3: { endpoint, credentialsFile: 's3' } } };
  writeFileSync(join(dir, name), JSON.stringify({ format: 1, clusterId, config, files: [{ path: 's3', content }] }));
  return join(dir, name);
}

const revisionIn = async (place: string, keys?: string) =>
  (await findBackupAndKeys(place, { keys }, progress)).manifest.revision;

test('restores the highest revision regardless of timestamps, and skips a damaged backup with a warning', async () => {
  const target = openTarget(dir);
  const names = [
    await write(target, 'a', 9, 2999),
    await write(target, 'a', 10, 2020),
    await write(target, 'a', 11, 2021),
  ];
  expect(await revisionIn(dir)).toBe(11);
  truncateSync(join(dir, names[2]!), readFileSync(join(dir, names[2]!)).length - 5);
  expect(await revisionIn(dir)).toBe(10);
  expect(lines).toContainEqual(expect.stringContaining(`skipping a damaged backup: ${names[2]}`));
  await expect(revisionIn(join(dir, names[2]!))).rejects.toThrow('cut short');
  for (const name of names) truncateSync(join(dir, name), 0);
  await expect(revisionIn(dir)).rejects.toThrow('none of the 3 backups');
});

test('a restore does not choose between a cluster and a copy that wrote at the same time', async () => {
  const target = openTarget(dir);
  const original = await write(target, 'a', 10, 2026);
  const copy = await write(target, 'a', 2e9, 2029, laterEpoch(Date.UTC(2027, 0)));
  // At this point a rehearsal looks like a real restore, except to the original's masters.
  expect(await revisionIn(dir)).toBe(2e9);
  expect(lines).toContainEqual(expect.stringContaining(`If that was a rehearsal, restore ${original}`));
  expect(lines).toContainEqual(expect.stringMatching(/taken 2026-01-01.*, 1096 days earlier/));
  await expect(findBackup(dir, { s3: {}, epoch: 1 }, progress)).rejects.toThrow('this cluster has epoch 1');

  const later = await write(target, 'a', 11, 2028);
  await expect(revisionIn(dir)).rejects.toThrow(new RegExp(`at the same time.*${copy}.*${later}`, 's'));
  expect(await revisionIn(join(dir, later))).toBe(11);

  const successor = await write(target, 'a', 3e9, 2031, laterEpoch(Date.UTC(2030, 0)));
  expect(await revisionIn(dir)).toBe(3e9);
  truncateSync(join(dir, successor), readFileSync(join(dir, successor)).length - 5);
  await expect(revisionIn(dir)).rejects.toThrow('at the same time');
});

test('consecutive epochs count as concurrent only if the dates of their backups overlap', async () => {
  const target = openTarget(dir);
  const epoch = laterEpoch(Date.UTC(2026, 0));
  await write(target, 'a', 10, 2027, epoch);
  await write(target, 'a', 2e9, 2028, epoch + 1);
  expect(await revisionIn(dir)).toBe(2e9);
  await write(target, 'a', 11, 2029, epoch);
  await expect(revisionIn(dir)).rejects.toThrow('at the same time');
});

test('the keys file selects the cluster, and keys of another cluster are rejected', async () => {
  await expect(revisionIn(dir)).rejects.toThrow('there is no backup in');
  const name = await write(openTarget(dir), 'a', 1, 2020);
  await write(openTarget(dir), 'b', 2, 2021);
  await expect(revisionIn(dir)).rejects.toThrow('clusters (a, b)');
  expect(await revisionIn(dir, writeKeys('a'))).toBe(1);
  await expect(revisionIn(dir, writeKeys('c'))).rejects.toThrow('no backup of cluster c');
  await expect(revisionIn(join(dir, name), writeKeys('b'))).rejects.toThrow('keys of cluster b');
  await expect(revisionIn(dir, join(dir, name))).rejects.toThrow('not a file from');
  await expect(revisionIn(dir, join(dir, 'missing'))).rejects.toThrow('cannot read');
  writeKeys('a', 'trimast-a.keys');
  expect((await findBackupAndKeys(join(dir, name), {}, progress)).keys?.clusterId).toBe('a');
});

test('the credentials in the keys file suffice to read the bucket, and those in the environment override them', async () => {
  const target = openTarget('s3://bucket/p', s3Access({}, undefined, s3.environment));
  await write(target, 'a', 1, 2020);
  const name = await write(target, 'a', 2, 2021);
  s3.objects.set('bucket/renamed', s3.objects.get(`bucket/p/${name}`)!);
  const keys = writeKeys('a');
  for (const place of ['p', 'p/', `p/${name}`, 'renamed'])
    expect(await revisionIn(`s3://bucket/${place}`, keys)).toBe(2);
  await expect(revisionIn('s3://bucket/misspelt', keys)).rejects.toThrow('there is no backup in');
  vi.stubEnv('AWS_ACCESS_KEY_ID', s3.environment.AWS_ACCESS_KEY_ID);
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong');
  await expect(revisionIn('s3://bucket/p', keys)).rejects.toThrow('SignatureDoesNotMatch');
});

test('rejects keys left by another setup, but accepts those from an earlier run of the same restore', async () => {
  const file = join(dir, await write(openTarget(dir), 'a', 5, 2020));
  const [keys, etc] = [join(dir, 'keys'), join(dir, 'etc')];
  const files = ['pki/ca.crt', 'pki/ca.key'].map((path) => ({ path, content: btoa(path) }));
  writeFileSync(keys, JSON.stringify({ format: 1, clusterId: 'a', config: {}, files }));
  const backup = await readFromBackup(file, undefined, progress, { keys });
  mkdirSync(join(etc, 'pki'), { recursive: true });
  writeFileSync(join(etc, 'pki/ca.key'), 'of another cluster');
  expect(() => backup.placeKeys(etc)).toThrow(`${etc}/pki/ca.key`);
  expect(readdirSync(join(etc, 'pki'))).toEqual(['ca.key']);
  writeFileSync(join(etc, 'pki/ca.key'), 'pki/ca.key');
  backup.placeKeys(etc);
  expect(readFileSync(join(etc, 'pki/ca.crt'), 'utf8')).toBe('pki/ca.crt');
});

test('a restore into a local cluster names the step that resumes volume backups', async () => {
  const file = join(dir, await write(openTarget(dir), 'a', 5, 2020));
  const line = vi.spyOn(Progress.prototype, 'line').mockImplementation((text) => void lines.push(text));
  onTestFinished(() => line.mockRestore());
  await backupRestore(file, { dir: join(dir, 'cluster'), masters: 1, workers: 0 });
  expect(lines.join('\n')).toContain('trimast volume backup take-over');
}, 60_000);

test("a restore warns if its state backups will go to the original's bucket", async () => {
  const file = join(dir, await write(openTarget(dir), 'a', 5, 2020));
  const keys = join(dir, 'keys');
  const config = { backup: { to: 's3://bucket/prod', schedule: '12h' } };
  writeFileSync(keys, JSON.stringify({ format: 1, clusterId: 'a', config, files: [] }));
  const warns = async (options: object) => {
    lines = [];
    await readFromBackup(file, undefined, progress, { keys, ...options });
    return lines.some((text) => /Warning.*s3:\/\/bucket\/prod.*rehearsal/.test(text));
  };
  expect([await warns({}), await warns({ backupTo: 's3://bucket/prod/' })]).toEqual([true, true]);
  expect([await warns({ backup: false }), await warns({ backupTo: 's3://bucket/test' })]).toEqual([false, false]);
});

test('a restore can be resumed from its recorded origin after the backup file is deleted', async () => {
  const file = join(dir, await write(openTarget(dir), 'a', 5, 2020));
  const keys = join(dir, 'keys');
  const config = { backup: { to: 's3://bucket/prod', schedule: '12h' } };
  writeFileSync(keys, JSON.stringify({ format: 1, clusterId: 'a', config, files: [] }));
  const { origin } = await readFromBackup(dir, undefined, progress, { keys });
  expect(origin).toEqual({ file, scheduledTo: 's3://bucket/prod' });
  rmSync(file);
  expect(await resumeFromBackup(origin!, { keys })).toHaveProperty('adaptVolumeBackups');
});
