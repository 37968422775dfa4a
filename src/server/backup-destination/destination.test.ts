import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { sharedKeysAnnotation } from '../../api/volume-backups/shared-keys.ts';
import type { VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { resolveS3Settings, type S3Settings } from '../../backup/s3/credentials.ts';
import { TestS3Server } from '../../backup/testing/s3-server.ts';
import { s3OptionsFor } from '../../cli/commands/backup.ts';
import { adaptVolumeBackups, type RestoreSource } from '../../cli/recovery/restored-volume-backups.ts';
import { volumeAccessFor } from '../../cli/recovery/volume-destination.ts';
import { checkVolumeBackups } from '../../doctor/checks/volume-backups.ts';
import { StateFollower } from './follow-state.ts';
import { reachesStateBackups, tryWriting } from './probe.ts';
import { type Bucket, secretDataOf, volumeBucketOf } from './volume-access.ts';

const server = new TestS3Server();
const dir = mkdtempSync(join(tmpdir(), 'destination-'));
const to = 's3://bucket/prod';
const ca = Buffer.from('a private CA');
const keys = (accessKeyId: string) => ({ accessKeyId, secretAccessKey: server.credentials.secretAccessKey });
const access = (id: string): S3Settings => ({
  endpoint: server.endpoint,
  region: server.region,
  credentials: keys(id),
});
const bucket = (id: string, place = to): Bucket => ({ to: place, s3: access(id) });

function file(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

beforeAll(() => server.listen());
afterAll(async () => {
  await server.close();
  rmSync(dir, { recursive: true });
});
beforeEach(() => {
  server.objects.clear();
  for (const key of ['bucket/prod/volumes/config', 'bucket/prod/one.backup']) server.objects.set(key, Buffer.from('x'));
  server.otherKeys = {
    old: () => true,
    new: () => true,
    reader: (method) => method === 'GET',
    limited: (_, path) => path.startsWith('bucket/prod/volumes/'),
    unlisting: (_, path) => path !== 'bucket/prod/',
  };
});

function mergePatch(target: Record<string, unknown>, patch: object): object {
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete target[key];
    else target[key] = typeof value === 'object' ? mergePatch({ ...(target[key] as object) }, value) : value;
  }
  return target;
}

/** Returns a fake API that holds the policy and its Secret. */
function clusterWith({ to: place, s3 }: Bucket) {
  const spec = { to: place, s3: { endpoint: s3.endpoint, region: s3.region }, schedule: '24h', keep: { last: 7 } };
  const policy: VolumeBackupPolicy = { metadata: {}, spec };
  const secret: Secret = { metadata: {} };
  mergePatch(secret as never, { data: secretDataOf(s3) });
  const find = ({ resource }: { resource: string }) => (resource === 'secrets' ? secret : policy);
  const client = {
    get: async (resource: never) => structuredClone(find(resource)),
    patch: async (resource: never, _key: never, _type: never, patch: object) =>
      mergePatch(find(resource) as never, patch),
  } as never;
  return { client, policy, saved: () => volumeBucketOf(policy, secret)! };
}

describe('settings are merged field by field', () => {
  const environment = { AWS_ACCESS_KEY_ID: 'new', AWS_SECRET_ACCESS_KEY: 'secret' };
  const known = () => ({ to, s3: { ...access('old'), extraCa: ca } });
  const newKeys = () => file('new', 'AWS_ACCESS_KEY_ID=new\nAWS_SECRET_ACCESS_KEY=secret\n');
  const merged = () => ({ ...known().s3, credentials: { accessKeyId: 'new', secretAccessKey: 'secret' } });

  test("credentials from the environment or a file keep the state backups' endpoint, region and CA", () => {
    const credentialsFile = file('old', `AWS_ACCESS_KEY_ID=old\nAWS_SECRET_ACCESS_KEY=s\nAWS_REGION=${server.region}`);
    const s3 = { endpoint: server.endpoint, credentialsFile, caFile: file('ca', ca.toString()) };
    onTestFinished(() => void vi.unstubAllEnvs());
    for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
    vi.stubEnv('AWS_CA_BUNDLE', file('proxy', 'the CA of a proxy'));
    const resolved = (options: object) =>
      resolveS3Settings(s3OptionsFor(`${to}/x`, options, { to, schedule: '1h', s3 }));
    expect(resolved({ s3Credentials: newKeys() })).toEqual(merged());
    expect(resolved({ s3Region: 'other' })).toMatchObject({ region: 'other', credentials: { accessKeyId: 'old' } });
    for (const [name, value] of Object.entries(environment)) vi.stubEnv(name, value);
    expect(resolved({})).toEqual(merged());
  });

  test('enabling volume backups keeps every stored field that is not given', () => {
    expect(volumeAccessFor(to, {}, undefined, [known()], environment)).toEqual(merged());
    expect(volumeAccessFor(to, { credentialsFile: newKeys() }, known(), [known()], {})).toEqual(merged());
    expect(volumeAccessFor(to, { region: 'r' }, known(), [known()], {})).toEqual({ ...known().s3, region: 'r' });
  });

  test('a CA in the credentials file replaces the stored CA, and a CA from the environment is added to it', () => {
    const other = file('other', 'another CA');
    const credentialsFile = file('with-ca', `AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=b\nAWS_CA_BUNDLE=${other}`);
    const caOf = (given: object, env = {}) => String(volumeAccessFor(to, given, known(), [known()], env).extraCa);
    expect(caOf({ credentialsFile })).toBe('another CA');
    expect(caOf({}, { AWS_CA_BUNDLE: other })).toBe('a private CA\nanother CA');
  });

  test('a different bucket inherits only the CA, and only if it is on the same server', () => {
    const other = (endpoint: string) => volumeAccessFor('s3://other', { endpoint }, known(), [known()], environment);
    expect(other(server.endpoint).extraCa).toEqual(ca);
    expect(other('https://other.invalid').extraCa).toBeUndefined();
    expect(() => volumeAccessFor('s3://other', {}, known(), [known()], {})).toThrow('credentials are missing');
  });
});

describe('probes', () => {
  test('reject credentials that cannot write, and leave no object behind', async () => {
    await tryWriting(bucket('limited'));
    expect(server.objects.size).toBe(2);
    await expect(tryWriting(bucket('reader'))).rejects.toThrow('403');
    await expect(tryWriting(bucket('unknown'))).rejects.toThrow('403');
  });

  test.each([
    ['old', true],
    ['new', true],
    ['unlisting', true],
    ['limited', false],
  ])('report whether the credentials "%s" can access the state backups', async (id, reaches) => {
    expect(await reachesStateBackups(bucket(id), bucket('old'))).toBe(reaches);
  });
});

describe("a change of the state backups' settings", () => {
  async function change(volumes: string, next: Bucket) {
    const cluster = clusterWith(bucket(volumes));
    const follower = new StateFollower(cluster.client);
    await follower.pass(() => bucket('old'));
    const error = await follower.pass(() => next).catch(String);
    const findings = checkVolumeBackups({ policy: cluster.policy, backups: [] }, 0).map(({ severity }) => severity);
    return { ...cluster, error, findings };
  }

  test('replaces the keys that volume backups share with them, and doctor warns about the shared keys', async () => {
    const { saved, findings } = await change('old', bucket('new'));
    expect([saved(), findings]).toEqual([bucket('new'), ['ok', 'warning']]);
  });

  test('keeps restricted credentials, but updates the endpoint', async () => {
    const endpoint = server.endpoint.replace('127.0.0.1', 'localhost');
    const { saved, policy, findings } = await change('limited', { to, s3: { ...access('new'), endpoint } });
    expect(saved().s3).toEqual({ ...access('limited'), endpoint });
    expect([policy.metadata?.annotations?.[sharedKeysAnnotation], findings]).toEqual(['false', ['ok']]);
  });

  test('does not replace working settings with ones that cannot write', async () => {
    const { saved, error } = await change('old', bucket('reader'));
    expect([saved(), error]).toEqual([bucket('old'), expect.stringContaining('403')]);
  });

  test('is reported until volume backups can adopt it', async () => {
    const { client, policy } = await change('old', bucket('reader'));
    const report = () => checkVolumeBackups({ policy, backups: [] }, 0)[0]!.message;
    expect(report()).toMatch(/keep their previous S3 settings.*403/);
    await new StateFollower(client).pass(() => bucket('new'));
    expect(report()).toContain('0 of 0 claims');
  });

  test('does not affect volume backups in another bucket', async () => {
    expect((await change('old', bucket('new', 's3://other/prod'))).saved()).toEqual(bucket('old'));
  });
});

test("doctor warns of a failed volume backup, without a hook's output", () => {
  const problem = 'pre hook in pod "db", container "db": exit 1: -pSECRET';
  const backups = [{ metadata: { namespace: 'shop', name: 'data' }, status: { problem } }];
  const [finding] = checkVolumeBackups({ policy: clusterWith(bucket('old')).policy, backups }, 0);
  expect(finding).toMatchObject({ severity: 'warning', message: expect.stringContaining('shop/data') });
  expect(finding?.message).not.toContain('SECRET');
});

describe('init --from-backup', () => {
  const copy = 's3://copy/prod';
  async function restore(volumes: Bucket, source: Partial<RestoreSource>) {
    server.objects.set('copy/prod/volumes/config', Buffer.from('x'));
    const before = new Map(server.objects);
    const cluster = clusterWith(volumes);
    const whole = { bucket: undefined, credentials: undefined, scheduledTo: to, isOff: false, ...source };
    const said = (await adaptVolumeBackups(cluster.client, whole)).join('\n');
    expect(server.objects).toEqual(before);
    return { ...cluster, said };
  }

  test("a rehearsal from a copy keeps neither production's destination nor its credentials, and takes no backups", async () => {
    const source = { bucket: bucket('reader', copy), credentials: keys('reader'), isOff: true };
    const { saved, policy } = await restore(bucket('old'), source);
    expect([saved(), policy.spec.suspend]).toEqual([bucket('reader', copy), true]);
  });

  test('--s3-credentials applies when the state backup is a file', async () => {
    expect((await restore(bucket('old'), { credentials: keys('reader') })).saved()).toEqual(bucket('reader'));
  });

  test('restricted credentials are not replaced by those in the keys file', async () => {
    const { saved, said } = await restore(bucket('limited'), { bucket: bucket('old') });
    expect([saved(), said]).toEqual([bucket('limited'), expect.stringContaining('take-over')]);
  });

  test('a source without a repository changes nothing, and the output says so', async () => {
    const { saved, said } = await restore(bucket('old'), { bucket: bucket('old', 's3://empty/prod') });
    expect([saved(), said]).toEqual([bucket('old'), expect.stringContaining('has no volume backup repository')]);
  });

  test('restoring a backup that predates volume backups points to the volume repository in the same destination, if there is one', async () => {
    const client = { get: () => Promise.reject(new ApiError('NotFound', 'no policy')) } as never;
    const source = { credentials: undefined, scheduledTo: to, isOff: false };
    const said = (place: string) => adaptVolumeBackups(client, { ...source, bucket: bucket('old', place) });
    expect(await said(to)).toEqual([expect.stringContaining(`--from ${to} --password-file`)]);
    expect(await said('s3://empty/prod')).toEqual([]);
  });

  test('volume backups with a separate destination keep it', async () => {
    const { saved } = await restore(bucket('old'), { bucket: bucket('old', copy), scheduledTo: 's3://state/prod' });
    expect(saved()).toEqual(bucket('old'));
  });
});
