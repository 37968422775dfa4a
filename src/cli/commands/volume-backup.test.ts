/**
 * Tests the output and effects of `volume backup list|restore|verify` and `status`, with a fake API and a fake restic.
 */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import type { VolumeTransfer } from '../../api/volume-backups/types.ts';
import {
  attemptArguments,
  type CompletionRecord,
  labelArguments,
  type ResticSnapshot,
} from '../../backup/volumes/catalog.ts';
import { completionTags } from '../../backup/volumes/records.ts';
import type { ResticOptions } from '../../backup/volumes/restic.ts';
import { claim, hoursAgo, node, stored, volume } from '../../backup/volumes/testing/objects.ts';
import { confirmRecovery } from '../recovery/confirm.ts';
import { readBackupHealth, renderBackupHealth } from '../volume-backups/health.ts';
import { volumeBackupList, volumeBackupVerify } from './volume-backup.ts';
import { volumeBackupRestore } from './volume-backup-restore.ts';

vi.mock('../api/api-session.ts', () => ({
  withSession: async (_: unknown, run: (session: object) => unknown) => run({ client, namespace: 'shop' }),
}));
vi.mock('../../client/http-client.ts', () => ({
  HttpClient: class {
    list = client.list;
    close = client.close;
  },
}));
vi.mock('../reach/index.ts', () => ({ selectCluster: () => ({}) }));
vi.mock('../recovery/confirm.ts', () => ({ confirmRecovery: vi.fn(async () => false) }));
vi.mock('../volumes/scheduler-fit.ts', () => ({ withSchedulerFit: async (_: unknown, cluster: object) => cluster }));
vi.mock('../volume-backups/follow.ts', async (original) => ({
  ...(await original()),
  runTransfers: async (_: unknown, specs: VolumeTransfer['spec'][]) => {
    world.transfers.push(...specs);
    return [];
  },
}));
vi.mock('../../backup/volumes/restic.ts', async (original) => ({
  ...(await original()),
  runRestic: async ([command, ...args]: string[], { onError, repository }: ResticOptions) => {
    world.url = repository.url;
    // For a snapshot that it cannot read, restic succeeds and counts nothing.
    const size = world.sizes[args.at(-1)!];
    if (command === 'stats') return JSON.stringify({ total_size: size ?? 0, total_file_count: size ? 1 : 0 });
    if (world.resticWarning) onError?.(world.resticWarning);
    return JSON.stringify(command === 'snapshots' ? world.snapshots : {});
  },
}));

const newWorld = () => ({
  ...{ out: '', err: '', url: '', resticWarning: '' },
  snapshots: [] as ResticSnapshot[],
  patches: [] as object[],
  sizes: {} as Record<string, number>,
  transfers: [] as VolumeTransfer['spec'][],
  claims: [claim('a')] as PersistentVolumeClaim[],
});
let world = newWorld();

const policy = {
  spec: { to: 's3://bucket/prod', s3: { endpoint: 'https://store.test', region: 'r' } },
  status: { cluster: 'prod#2' },
};
const secret = { data: { RESTIC_PASSWORD: 'cA==', AWS_ACCESS_KEY_ID: 'aQ==', AWS_SECRET_ACCESS_KEY: 'cw==' } };
const objects = () => ({
  persistentvolumeclaims: world.claims,
  persistentvolumes: [volume('a', 'n1')],
  nodes: [node('n1')],
  volumebackuppolicies: [policy],
  secrets: [secret],
});
type Resource = { readonly resource: keyof ReturnType<typeof objects> };
const client = {
  raw: async () => '',
  close: () => undefined,
  patch: async (_: Resource, _key: object, _type: string, change: object) => world.patches.push(change),
  get: async ({ resource }: Resource) => objects()[resource][0],
  list: async ({ resource }: Resource) => ({ items: objects()[resource] ?? [] }),
};

const mib = 2 ** 20;

/** Adds a backup of claim `a`, and returns its ID. */
function backUp(hours: number, record: Partial<CompletionRecord> | 'unverified' | 'unrecorded' = {}, uid = 'uid-a') {
  const [id, time, facts] = [String(hours).padEnd(8, 'a'), hoursAgo(hours), stored('a', hours, { uid })];
  const labels = record === 'unverified' ? labelArguments(facts) : attemptArguments(facts, id);
  const tags = labels.slice(1).map((label) => label.replace('--tag=', ''));
  world.snapshots.push({ id, time, tree: id, hostname: 'shop/a', tags });
  if (typeof record === 'string') return id;
  const usual = { cluster: 'prod#1', counter: 100 - hours, dataBytes: 100 * mib, inodes: 0 };
  const whole = { ...usual, consistency: 'snapshot' as const, ...record };
  world.snapshots.push({ id: `record-${id}`, time, tags: completionTags({ id, attempt: id, tree: id }, whole) });
  return id;
}

const restored = () => world.transfers.map(({ restore }) => restore?.snapshot);
const { isTTY } = process.stdin;

beforeEach(() => {
  world = newWorld();
  process.stdin.isTTY = false;
  vi.mocked(confirmRecovery).mockClear();
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined);
  for (const [stream, key] of [[process.stdout, 'out'] as const, [process.stderr, 'err'] as const])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      world[key] += text;
      return true;
    });
});
afterEach(() => {
  process.stdin.isTTY = isTTY;
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test('status prints the times of the last check and trial restore on a separate line', () => {
  const health = { to: '/b', schedule: '24h', claims: 2, backedUp: 1, problems: [], checkedAt: 'then' };
  expect(renderBackupHealth(health).split('\n').slice(1, 3)).toEqual([
    'volume backups: 1 of 2 claims have a backup in /b (schedule: 24h)',
    'last good check: then, last good trial restore: never',
  ]);
});

test('status prints the notes of the backup health report', () => {
  const health = { to: '/b', schedule: '24h', claims: 0, backedUp: 0, problems: [], notes: ['inherited'] };
  expect(renderBackupHealth(health)).toContain('\ninherited\n');
});

test('list has the default columns, warns of doubtful backups on standard error, and adds columns with -o wide', async () => {
  const ids = [backUp(4, 'unverified'), backUp(3, { consistency: 'live' }), backUp(2, { cluster: 'prod#9/r' })];
  const plain = backUp(1);
  await volumeBackupList([], {});
  expect(world.out).toMatch(/^ID +NAMESPACE +CLAIM +TAKEN +CAPACITY +CLAIM UID\n(.* uid-a\n){4}$/);
  expect(world.err).toMatch(new RegExp(`unverified.*${ids[0]}\n.*live.*${ids[1]}\n.*another cluster.*${ids[2]}\n`));
  expect(world.err).not.toContain(plain);
  await volumeBackupList([], { output: 'wide' });
  expect(world.out).toMatch(/CLAIM UID +DATA +CONSISTENCY +CLUSTER\n.* unverified +-\n.* 100Mi +live +prod#1\n/);
});

test('at a terminal, a restore asks for confirmation only if the backup is doubtful; with --yes it refuses such a backup', async () => {
  process.stdin.isTTY = true;
  backUp(9, {}, 'former');
  const id = backUp(2);
  await volumeBackupRestore(['a'], {});
  expect(restored()).toEqual([id]);
  expect(world.out).toMatch(/^CLAIM +BACKUP/);
  expect(world.err).toContain('several claims');
  backUp(1, { dataBytes: 0 });
  await expect(volumeBackupRestore(['a'], { yes: true })).rejects.toThrow('--snapshot');
  expect(confirmRecovery).not.toHaveBeenCalled();
  await expect(volumeBackupRestore(['a'], {})).rejects.toThrow('--snapshot');
  expect(confirmRecovery).toHaveBeenCalledOnce();
});

test("a re-created claim's backup is chosen by default only if the former claim's unverified backup has a known, similar size", async () => {
  const old = backUp(9, 'unverified', 'former');
  const id = backUp(1, { dataBytes: 40 * mib });
  await expect(volumeBackupRestore(['a'], {})).rejects.toThrow('--snapshot');
  world.sizes[old] = 900 * mib;
  await expect(volumeBackupRestore(['a'], {})).rejects.toThrow('--snapshot');
  world.sizes[old] = 45 * mib;
  await volumeBackupRestore(['a'], {});
  expect(restored()).toEqual([id]);
});

test("another cluster's backup is not chosen by default while this cluster has its own", async () => {
  const foreign = backUp(1, { cluster: 'prod#9/rehearsal' });
  await volumeBackupRestore([], { allNamespaces: true });
  const own = backUp(5);
  await expect(volumeBackupRestore([], { allNamespaces: true, yes: true })).rejects.toThrow('--snapshot');
  expect(world.err).toMatch(new RegExp(`restore rehearsal.*${own}`));
  await volumeBackupRestore(['a'], { snapshot: foreign });
  expect(restored()).toEqual([foreign, foreign]);
});

test('the backup of a claim that was emptied and kept its UID is not restored by default, and the error suggests --snapshot', async () => {
  backUp(9);
  const shrunk = backUp(8, { dataBytes: 30 * mib });
  await volumeBackupRestore([], { allNamespaces: true });
  for (const hours of [2, 1]) backUp(hours, { dataBytes: 900 });
  await expect(volumeBackupRestore([], { allNamespaces: true })).rejects.toThrow('--snapshot');
  expect(world.err).toContain(shrunk);
  expect(restored()).toEqual([shrunk]);
});

test('data without a completion record is reported, and is restored only with --snapshot and --allow-damaged', async () => {
  const older = backUp(9);
  const snapshot = backUp(1, 'unrecorded');
  world.resticWarning = 'could not load snapshot 77';
  await volumeBackupRestore(['a'], { allowDamaged: true });
  expect(world.err).toMatch(new RegExp(`could not load snapshot 77\n.*--snapshot ${snapshot} --allow-damaged`));
  await expect(volumeBackupRestore(['a'], { snapshot })).rejects.toThrow('no backup');
  await volumeBackupRestore(['a'], { snapshot, allowDamaged: true });
  expect(restored()).toEqual([older, snapshot]);
});

test("restoring a backup of one directory prints a notice and suspends the claim's backups", async () => {
  backUp(9);
  await volumeBackupRestore(['a'], {});
  backUp(1, { consistency: 'live', directory: 'dump', dataBytes: mib });
  await volumeBackupRestore(['a'], {});
  expect(world.transfers.map(({ restore }) => restore?.holdBackups)).toEqual([undefined, true]);
  expect(world.patches).toMatchObject([{ metadata: { annotations: { 'backup.trimast.io/skip': 'true' } } }]);
  expect(world.err).toContain('only the directory /dump');
  expect(world.err).toContain('kubectl annotate pvc a -n shop backup.trimast.io/skip- backup.trimast.io/held-');
});

test('status reports a claim whose backups a restore suspended, but not a claim that the user skips', async () => {
  const annotated = (name: string, annotations: Record<string, string>) => ({
    metadata: { ...claim(name).metadata, annotations },
  });
  const skip = { 'backup.trimast.io/skip': 'true' };
  const held = { 'backup.trimast.io/held': 'true' };
  world.claims = [annotated('a', { ...skip, ...held }), annotated('b', skip), annotated('c', held)];
  const health = await readBackupHealth({ api: async () => ({}) } as never);
  expect(health?.problems.filter((text) => text.includes('are suspended'))).toEqual([
    expect.stringContaining('shop/a'),
  ]);
});

test("--from in the cluster's bucket keeps that bucket's endpoint", async () => {
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'id');
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'secret');
  await volumeBackupList([], { from: 's3://bucket/old' });
  expect(world.url).toBe('s3:https://store.test/bucket/old/volumes');
});

test('a backup with far less data than an earlier one is restored with a warning, but refused if it is live and closely follows the drop', async () => {
  const large = backUp(9);
  const small = backUp(8, { dataBytes: 100_000 });
  await volumeBackupRestore([], { allNamespaces: true, yes: true });
  expect(world.err).toMatch(new RegExp(`far less data than ${large}`));
  backUp(7, { dataBytes: 100_000, consistency: 'live' });
  await expect(volumeBackupRestore([], { allNamespaces: true, yes: true })).rejects.toThrow('--snapshot');
  const later = backUp(6, { dataBytes: 100_000, consistency: 'live' });
  await volumeBackupRestore([], { allNamespaces: true, yes: true });
  expect(restored()).toEqual([small, later]);
});

test('a backup by a recovered copy of this cluster is not chosen by default', async () => {
  backUp(5, { cluster: 'prod#2' });
  const copy = backUp(1, { cluster: 'prod#3' });
  await expect(volumeBackupRestore(['a'], { yes: true })).rejects.toThrow('--snapshot');
  await volumeBackupList([], {});
  expect(world.err).toMatch(new RegExp(`another cluster.*${copy}`));
});

test('warns about a backup from an earlier epoch, which may be a recovered copy, if another epoch also wrote backups', async () => {
  const original = backUp(5, { cluster: 'prod#0' });
  await volumeBackupRestore(['a'], { yes: true });
  expect(world.err).toBe('');
  backUp(1, { cluster: 'prod#1' });
  await volumeBackupRestore(['a'], { yes: true });
  expect(world.err).toMatch(new RegExp(`epoch 1.*${original}.*epoch 0`));
});

test('a cluster without a backup of its own warns when several clusters wrote the backups', async () => {
  const original = backUp(5, { cluster: 'old#1' });
  await volumeBackupRestore(['a'], { yes: true });
  expect(world.err).toBe('');
  const rehearsal = backUp(1, { cluster: 'old#1/rehearsal' });
  await volumeBackupRestore(['a'], { yes: true });
  expect(world.err).toMatch(new RegExp(`restore rehearsal.*${original}`));
  expect(restored()).toEqual([original, rehearsal]);
});

test.each(['annotation', 'other backup'])(
  "restoring data without a completion record suspends the claim's backups if an %s names a directory",
  async (sign) => {
    const options = { snapshot: backUp(1, 'unrecorded'), allowDamaged: true };
    await volumeBackupRestore(['a'], options);
    const annotations = { 'backup.trimast.io/live-directory': 'dump' };
    if (sign === 'annotation') world.claims = [{ ...claim('a'), metadata: { ...claim('a').metadata, annotations } }];
    else backUp(5, { consistency: 'live', directory: 'dump' });
    await volumeBackupRestore(['a'], options);
    await volumeBackupRestore(['a'], { snapshot: backUp(9, 'unverified'), allowDamaged: true });
    expect(world.transfers.map(({ restore }) => restore?.holdBackups)).toEqual([undefined, true, undefined]);
    expect(world.patches).toHaveLength(1);
  },
);

test('verify suggests "volume backup list" if the cluster has no record of a backup', async () => {
  backUp(1);
  for (const names of [[], ['a']])
    await expect(volumeBackupVerify(names, {})).rejects.toThrow(/recorded in this cluster.*volume backup list/);
});

test('restore --snapshot accepts the ID that a backup had before "restic tag"', async () => {
  const id = backUp(2);
  world.snapshots[0] = { ...world.snapshots[0]!, original: '0123abcd' };
  backUp(1);
  await volumeBackupRestore(['a'], { snapshot: '0123abcd' });
  expect(restored()).toEqual([id]);
});
