import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { TestS3Server } from '../../backup/testing/s3-server.ts';
import type { KeysFile } from '../recovery/keys-file.ts';
import { planMachineBackup, serviceDirectoryProblem } from './machine-backup.ts';
import { MachinePaths } from './machine-paths.ts';

const paths = new MachinePaths(mkdtempSync(join(tmpdir(), 'trimast-machine-backup-')));
const s3 = new TestS3Server();
const keysWith = (backup: object | undefined, credentials?: string): KeysFile => ({
  format: 1,
  clusterId: 'c',
  config: { backup },
  files: credentials === undefined ? [] : [{ path: 's3', content: btoa(credentials) }],
});

beforeAll(async () => {
  mkdirSync(paths.configDir, { recursive: true });
  await s3.listen();
});
beforeEach(() => {
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
});
afterEach(() => vi.unstubAllEnvs());
afterAll(async () => {
  await s3.close();
  rmSync(paths.root, { recursive: true });
});

test('a new cluster gets a backup schedule with a delayed start, no delay with --backup-keep, and no schedule with --no-backup', async () => {
  const { config } = await planMachineBackup(paths, {});
  expect(config).toMatchObject({ schedule: '12h', to: paths.backupsDir, keepManual: true, minFreeBytes: 2 ** 30 });
  expect(Date.parse(config!.notBefore!)).toBeGreaterThan(Date.now());
  const asked = await planMachineBackup(paths, { backupKeep: 3 });
  expect(asked.config).toEqual({ ...config, keep: 3, notBefore: undefined });
  expect((await planMachineBackup(paths, { backup: false })).config).toBeUndefined();
});

test.each([
  [{ backup: false, backupTo: '/b' }, 'cannot be combined'],
  [{ backupKeep: 0 }, 'at least 1'],
  [{ backupTo: '' }, 'expected a directory'],
  [{ backupTo: 'S3://bucket' }, 'expected a directory'],
  [{ backupTo: 's3:/bucket' }, 'expected a directory'],
  [{ backupTo: 's3://bucket' }, 'credentials are missing'],
  [{ backupSchedule: 'often' }, 'expected an interval'],
])('rejects the options %j', (options, message) => expect(planMachineBackup(paths, options)).rejects.toThrow(message));

test('a bucket is checked, and credentials from the environment are stored for the service', async () => {
  for (const [name, value] of Object.entries(s3.environment)) vi.stubEnv(name, value);
  const { config, writeFiles } = await planMachineBackup(paths, { backupTo: 's3://bucket/p' });
  writeFiles();
  const file = config!.s3!.credentialsFile!;
  expect(config!.s3!.endpoint).toBe(s3.environment.AWS_ENDPOINT_URL);
  expect(readFileSync(file, 'utf8')).toContain(s3.environment.AWS_SECRET_ACCESS_KEY);
  expect(statSync(file).mode & 0o777).toBe(0o600);
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'wrong');
  await expect(planMachineBackup(paths, { backupTo: 's3://bucket/p' })).rejects.toThrow('cannot be used');
});

test('a restored cluster keeps its schedule or its lack of one, and uses the default directory without S3 credentials', async () => {
  const old = {
    schedule: '1h',
    to: 's3://bucket/p',
    keep: 2,
    s3: { endpoint: 'https://s3.example', credentialsFile: 's3' },
  };
  const keys = keysWith(old, 'AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b');
  expect((await planMachineBackup(paths, { fromBackup: old.to }, keys)).config).toMatchObject({
    ...old,
    s3: { endpoint: old.s3.endpoint },
  });
  const fromCopy = { fromBackup: 's3://copy/p', s3Endpoint: 'https://other.example' };
  expect((await planMachineBackup(paths, fromCopy, keys)).config).toEqual(old);
  expect((await planMachineBackup(paths, {}, keysWith(undefined))).config).toBeUndefined();
  const withoutCredentials = await planMachineBackup(paths, {}, keysWith(old));
  expect([withoutCredentials.config?.to, withoutCredentials.note]).toEqual([
    paths.backupsDir,
    expect.stringContaining('no credentials'),
  ]);
});

test("directories that the master's service cannot use are refused", () => {
  const problem = (to: string) => serviceDirectoryProblem(new MachinePaths(), { schedule: '1h', to });
  expect(['/tmp', '/var/tmp/b', '/usr/local/b'].map(problem)).not.toContain(undefined);
  expect(['/tmpfiles', '/var/lib/trimast/backups', 's3://tmp/b'].flatMap((to) => problem(to) ?? [])).toEqual([]);
});
