/**
 * `volume backup enable` against a test bucket and a fake API, whose node opens the repository with one password only.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import type { VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { TestS3Server } from '../../backup/testing/s3-server.ts';
import { repositoryOf } from '../../backup/volumes/repository.ts';
import { node } from '../../backup/volumes/testing/objects.ts';
import { backupCreate } from './backup.ts';
import { volumeBackupTakeOver } from './volume-backup.ts';
import { volumeBackupEnable } from './volume-backup-setup.ts';

vi.mock('../reach/index.ts', () => ({ reachCluster: () => ({ backup: scheduled() }) }));
vi.mock('../api/api-session.ts', () => ({
  withSession: (_: unknown, run: (session: object) => unknown) => run({ client }),
}));
vi.mock('./backup.ts', async (original) => ({ ...(await original()), backupCreate: vi.fn(async () => undefined) }));
vi.mock('./volume-backup.ts', () => ({ volumeBackupTakeOver: vi.fn(async () => undefined) }));

const foreignPlace = 's3://bucket/foreign';
const server = new TestS3Server();
const dir = mkdtempSync(join(tmpdir(), 'volume-backup-setup-'));
const stored: { policy?: VolumeBackupPolicy | undefined; secret?: Secret | undefined } = {};
let owner: string;
let password: string | undefined;
let printed: string;

function file(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}
const keysOf = (id: string) =>
  file(id, `AWS_ACCESS_KEY_ID=${id}\nAWS_SECRET_ACCESS_KEY=${server.credentials.secretAccessKey}\n`);
const scheduled = () => ({
  ...{ to: 's3://bucket/prod', schedule: '12h' },
  s3: { endpoint: server.endpoint, region: server.region, credentialsFile: keysOf('state'), caFile: file('ca', 'CA') },
});
const repository = () => repositoryOf(stored.policy!.spec, stored.secret!);

function savePolicy(spec: VolumeBackupPolicy['spec']): VolumeBackupPolicy {
  const generation = (stored.policy?.metadata?.generation ?? 0) + 1;
  const given = repositoryOf(spec, stored.secret!).env.RESTIC_PASSWORD;
  password ??= given;
  const outcome =
    given === password ? { readyGeneration: generation, problem: undefined } : { problem: 'wrong password' };
  const status = {
    ...stored.policy?.status,
    ...outcome,
    observedGeneration: generation,
    owner: spec.to === foreignPlace ? 'b#1' : owner,
    cluster: 'a#1/r',
  };
  stored.policy = { metadata: { generation }, spec, status };
  return stored.policy;
}

type Resource = { readonly resource: string };
const client = {
  get: async ({ resource }: Resource) =>
    stored[resource === 'secrets' ? 'secret' : 'policy'] ?? Promise.reject(new ApiError('NotFound', resource)),
  list: async ({ resource }: Resource) => ({ items: [resource === 'nodes' ? node('n1') : stored.policy] }),
  update: async (_: Resource, secret: Secret) => Object.assign(stored, { secret }),
  create: async (kind: Resource, object: VolumeBackupPolicy) =>
    kind.resource === 'secrets' ? client.update(kind, object) : savePolicy(object.spec),
  patch: async (_: Resource, _key: object, type: string, patch: [{ value: VolumeBackupPolicy['spec'] }]) =>
    type === 'json' ? savePolicy(patch[0].value) : stored.policy,
};

beforeAll(() => server.listen());
afterAll(async () => {
  await server.close();
  rmSync(dir, { recursive: true });
});
beforeEach(async () => {
  server.otherKeys = { state: () => true, limited: (_, path) => path.startsWith('bucket/prod/volumes/') };
  Object.assign(stored, { policy: undefined, secret: undefined });
  [owner, password, printed] = ['a#1/r', undefined, ''];
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      printed += text;
      return true;
    });
  await volumeBackupEnable({});
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test("warns when it reuses the state backups' keys, and keeps the endpoint and CA when only the keys are replaced", async () => {
  expect(printed).toContain('also reach the state backups');
  const before = repository();
  expect(before).toMatchObject({ url: `s3:${server.endpoint}/bucket/prod/volumes`, ca: 'CA' });
  printed = '';
  await volumeBackupEnable({ s3Credentials: keysOf('limited') });
  expect(repository()).toEqual({ ...before, env: { ...before.env, AWS_ACCESS_KEY_ID: 'limited' } });
  expect(printed).not.toContain('Warning');
});

test('bucket keys that the S3 server rejects are not saved', async () => {
  const before = structuredClone(stored);
  await expect(volumeBackupEnable({ s3Credentials: keysOf('wrong') })).rejects.toThrow('nothing was changed');
  expect(stored).toEqual(before);
});

test('a bucket that this host cannot reach is saved with a warning', async () => {
  const closed = new TestS3Server();
  await closed.listen();
  const { endpoint } = closed;
  await closed.close();
  printed = '';
  await volumeBackupEnable({ s3Endpoint: endpoint, s3Credentials: keysOf('limited') });
  expect(printed).not.toContain('also reach the state backups');
  expect(stored.policy?.spec.s3?.endpoint).toBe(endpoint);
  expect(printed).toContain('from this machine');
}, 60_000);

test('settings that fail on the node are rolled back, and the rejected password stays in the Secret', async () => {
  const before = repository();
  const options = { passwordFile: file('password', 'other'), s3Credentials: keysOf('limited'), keep: 1 };
  await expect(volumeBackupEnable(options)).rejects.toThrow(/wrong password\nThe previous settings are back/);
  expect([repository(), stored.policy?.spec.keep.last, stored.policy?.status?.problem]).toEqual([before, 7, undefined]);
  expect(Object.values(stored.secret!.data!)).toContain(Buffer.from('other').toString('base64'));
});

test("a cluster that does not own the repository writes nothing to the owner's bucket", async () => {
  owner = 'a#1';
  savePolicy(stored.policy!.spec);
  vi.mocked(backupCreate).mockClear();
  const methods = new Set<string>();
  server.otherKeys.state = (method) => Boolean(methods.add(method));
  printed = '';
  await volumeBackupEnable({ s3Credentials: keysOf('state') });
  expect(printed).toMatch(/Warning: the settings are saved, but .*only reads/);
  expect(printed).not.toContain('backups are on');
  expect([...methods]).toEqual(['GET']);
  expect(backupCreate).not.toHaveBeenCalled();
});

test("another cluster's repository replaces a working one only with --take-over", async () => {
  const before = repository();
  await expect(volumeBackupEnable({ to: foreignPlace })).rejects.toThrow(/--take-over.*previous settings are back/s);
  expect(repository()).toEqual(before);
  expect(volumeBackupTakeOver).not.toHaveBeenCalled();
  await volumeBackupEnable({ to: foreignPlace, takeOver: true });
  expect(stored.policy?.spec.to).toBe(foreignPlace);
  expect(volumeBackupTakeOver).toHaveBeenCalledOnce();
});

test('a new policy sets limitPause, and an existing policy gets it only with --limit-pause', async () => {
  expect(stored.policy?.spec.limitPause).toBe(true);
  savePolicy({ ...stored.policy!.spec, limitPause: undefined });
  printed = '';
  await volumeBackupEnable({ keep: 3 });
  expect(stored.policy?.spec.limitPause).toBeUndefined();
  expect(printed).toContain('--limit-pause');
  await volumeBackupEnable({ limitPause: true });
  await volumeBackupEnable({});
  expect(stored.policy?.spec.limitPause).toBe(true);
});
