import { expect, test } from 'vitest';
import type { BackupStatus, PolicyStatus, VolumeBackup, VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { type BackupWorld, planBackups } from './backup-plan.ts';
import { runBackup, runMaintenance } from './backup-runs.ts';
import { pauseProblem } from './consistency.ts';
import { healthOf } from './health.ts';
import { type MaintenanceReport, maintenanceOrder, statusAfterMaintenance } from './maintenance-plan.ts';
import { claim, hoursAgo, node, nowMs, volume } from './testing/objects.ts';

const ready = { observedGeneration: 1, readyGeneration: 1, finishedAt: hoursAgo(1), prunedAt: hoursAgo(1) };
const policy: VolumeBackupPolicy = {
  metadata: { generation: 1 },
  spec: { to: '/backups', schedule: '24h', keep: { last: 7 }, limitPause: true },
  status: ready,
};
const backup = (name: string, status: BackupStatus = {}): VolumeBackup => ({
  metadata: {
    ...{ namespace: 'shop', name, creationTimestamp: hoursAgo(0) },
    ownerReferences: [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, uid: `uid-${name}` }],
  },
  status,
});
const succeeded = (name: string, hours: number) =>
  backup(name, {
    phase: 'Succeeded',
    lastSuccessAt: hoursAgo(hours),
    startedAt: hoursAgo(hours),
    finishedAt: hoursAgo(hours),
  });
const volumes = [volume('a', 'n1'), volume('b', 'n1'), volume('c', 'n2')];
const plan = (backups: VolumeBackup[], more: Partial<BackupWorld> = {}) =>
  planBackups({
    ...{ policy, backups, nowMs, running: new Map(), isMaintaining: false, isRestoring: false },
    claims: backups.map(({ metadata }) => claim(metadata!.name!)),
    volume: (name) => volumes.find(({ metadata }) => metadata?.name === name),
    nodes: [node('n1'), node('n2')],
    ...more,
  });
const started = (...args: Parameters<typeof plan>) => plan(...args).start.map(({ claim }) => claim.metadata?.name);

test('each node backs up one claim at a time, the longest waiting first', () => {
  const due = [succeeded('a', 25), succeeded('b', 30), succeeded('c', 25)];
  expect(started(due)).toEqual(['b', 'c']);
  expect(started(due, { running: new Map([['shop/b', 'n1']]) })).toEqual(['c']);
  expect(plan([succeeded('a', 20)])).toMatchObject({ start: [], wakeAtMs: Date.parse(hoursAgo(-4)) });
});

test('an old claim is due at once, a new claim after an hour, and a claim whose last backup is dated in the future at once', () => {
  expect(started([backup('a')])).toEqual(['a']);
  expect(plan([backup('a')], { claims: [claim('a', 0.5)] }).wakeAtMs).toBe(Date.parse(hoursAgo(-0.5)));
  expect(started([succeeded('a', -1000)])).toEqual(['a']);
});

test('a failure is retried with a back-off, and at once for a new volume or on request', () => {
  const failed = { phase: 'Failed', failures: 3, finishedAt: hoursAgo(0), volumeId: 'id-a' } as const;
  expect(plan([backup('a', failed)]).wakeAtMs).toBe(nowMs + 4 * 60_000);
  expect(started([backup('a', { ...failed, volumeId: 'other' })])).toEqual(['a']);
  expect(started([{ ...backup('a', failed), spec: { requestedAt: hoursAgo(0) } }])).toEqual(['a']);
});

test('a backup that needs too long a write pause is retried only after six hours', () => {
  const failed = { phase: 'Failed', failures: 1, finishedAt: hoursAgo(0), volumeId: 'id-a' } as const;
  const problem = `on node "n1": ${pauseProblem}: the copy did not end`;
  expect(plan([backup('a', { ...failed, problem })]).wakeAtMs).toBe(Date.parse(hoursAgo(-6)));
});

test("a claim that names another claim's volume is not backed up", () => {
  const thief = { ...claim('thief'), spec: { volumeName: 'pv-a' } };
  expect(plan([], { claims: [thief, claim('a')] }).create).toEqual([claim('a')]);
});

test('the backup of a claim without its volume becomes stale twelve hours after it was due', () => {
  const old = succeeded('a', 37);
  const { staleAt, remove } = plan([old], { volume: () => undefined });
  expect([staleAt[0]?.at, remove]).toEqual([hoursAgo(1), []]);
  const backups = [{ ...old, status: { ...old.status, staleAt: staleAt[0]?.at } }];
  expect(healthOf({ policy, backups }, nowMs)?.problems).toEqual([expect.stringContaining('shop/a is stale')]);
  expect(healthOf({ policy, backups }, nowMs - 7_200_000)?.problems).toEqual([]);
});

test('maintenance follows backups and never overlaps a backup or restore; only a changed policy may create the repository', () => {
  const fresh = [succeeded('a', 0.5)];
  expect(plan(fresh).maintain).toEqual({ node: 'n1', mayCreate: false, expire: true, prune: false });
  expect(plan(fresh, { running: new Map([['shop/c', 'n2']]) }).maintain).toBeUndefined();
  expect(plan(fresh, { isRestoring: true }).maintain).toBeUndefined();
  expect(started([backup('a')], { isMaintaining: true })).toEqual([]);
  const changed = plan([backup('a')], { policy: { ...policy, metadata: { generation: 2 } } });
  expect(changed).toMatchObject({ start: [], maintain: { mayCreate: true, expire: false } });
});

test.each(['sometimes', '0 0 31 2 *'])('reports the unusable schedule "%s" as a problem', (schedule) => {
  expect(plan([], { policy: { ...policy, spec: { ...policy.spec, schedule } } }).problem).toContain(schedule);
});

const withStatus = (status: PolicyStatus, spec: Partial<VolumeBackupPolicy['spec']> = {}) => ({
  policy: { ...policy, spec: { ...policy.spec, ...spec }, status: { ...ready, ...status } },
});

test('a check and a prune are due daily and after a change of settings, also while every backup fails', () => {
  const failing = [backup('c', { phase: 'Failed', failures: 9, finishedAt: hoursAgo(2), volumeId: 'id-c' })];
  // Only a node that has a volume gets the credentials.
  const thorough = { node: 'n2', mayCreate: false, expire: true, prune: true, check: true };
  expect(plan(failing).maintain).toBeUndefined();
  expect(plan(failing, withStatus({ prunedAt: hoursAgo(25) })).maintain).toEqual(thorough);
  expect(plan(failing, withStatus({ checkedGeneration: 0 })).maintain).toEqual(thorough);
  const full = backup('c', { ...failing[0]!.status, finishedAt: hoursAgo(0.5), problem: 'no space left on device' });
  expect(plan([full]).maintain).toEqual({ ...thorough, check: undefined });
});

test("a failing claim's backups expire only once the retention is changed, and none expire in a damaged repository", () => {
  const backups = [backup('a', { problem: 'full' }), backup('b', { verifyProblem: 'damaged' }), succeeded('c', 1)];
  const maintenance = { node: 'n1', mayCreate: false, expire: true, prune: true };
  const order = (status: PolicyStatus) => maintenanceOrder(withStatus(status).policy, maintenance, backups, 'c#1');
  expect(order({ appliedKeep: '7,0,0,0' }).spared).toEqual(['uid-a', 'uid-b']);
  expect(order({ appliedKeep: '9,0,0,0' }).spared).toEqual(['uid-b']);
  expect(order({ damage: 'pack 1' })).toMatchObject({ keep: undefined, prune: false });
});

test('after a change of repository, no claim counts as backed up and every claim is due', () => {
  const backups = [succeeded('a', 2)];
  const first = { to: '/backups', repository: 'one', firstRepository: 'one' };
  const backedUp = (world: ReturnType<typeof withStatus>) => healthOf({ ...world, backups }, nowMs)?.backedUp;
  expect([backedUp(withStatus(first)), started(backups, withStatus(first))]).toEqual([1, []]);
  expect(backedUp(withStatus(first, { to: '/new' }))).toBe(0);
  const moved = withStatus({ ...first, repository: 'two' });
  expect([backedUp(moved), started(backups, moved)]).toEqual([0, ['a']]);
});

test('a restored cluster takes no backups and says why, even if an outdated agent ran the maintenance', () => {
  const cluster = 'c#9/0a0b0c0d';
  const restored = withStatus({ cluster, owner: 'c#1', openedBy: 'c#1' }).policy;
  expect(healthOf({ policy: restored, backups: [] }, nowMs)?.problems).toEqual([expect.stringContaining('take-over')]);
  const afterOutdatedAgent = (identity: string) => {
    const { maintain } = plan([backup('a')], { cluster: identity });
    const order = maintenanceOrder(policy, maintain!, [], identity);
    const status = statusAfterMaintenance(policy, 'n1', order, {}, hoursAgo(0));
    const next = { ...policy, status: JSON.parse(JSON.stringify(status, (_, value) => value ?? undefined)) };
    return started([backup('a')], { policy: next, cluster: identity });
  };
  expect([afterOutdatedAgent('c#1'), afterOutdatedAgent(cluster)]).toEqual([['a'], []]);
});

test('a trial restore waits until its node is idle, and also runs in a cluster that does not own the repository', () => {
  const asked = { ...succeeded('a', 2), spec: { verifyRequestedAt: hoursAgo(0) } };
  const reader = { ...withStatus({ owner: 'other#1', openedBy: 'c#1', finishedAt: hoursAgo(0) }), cluster: 'c#1' };
  expect(plan([asked], reader).verify).toHaveLength(1);
  expect(plan([asked], { ...reader, running: new Map([['shop/b', 'n1']]) }).verify).toEqual([]);
});

test('a maintenance run that only opens the repository leaves the check and the new retention pending', () => {
  const before = { appliedKeep: '9,0,0,0', checkedGeneration: 0, prunedAt: hoursAgo(30) };
  const changed = withStatus(before).policy;
  const order = maintenanceOrder(changed, { node: 'n1', mayCreate: true, expire: false, prune: false }, [], 'c#1');
  expect(statusAfterMaintenance(changed, 'n1', order, { owner: 'c#1' }, hoursAgo(0))).toMatchObject(before);
});

const expiring = { node: 'n1', mayCreate: false, expire: true, prune: true };

function afterReport(report: MaintenanceReport, before = policy) {
  const order = maintenanceOrder(before, expiring, [], 'c#1');
  const patch = statusAfterMaintenance(before, 'n1', order, { owner: 'c#1', ...report }, hoursAgo(0));
  const status = JSON.parse(
    JSON.stringify({ ...before.status, cluster: 'c#1', ...patch }, (_, value) => value ?? undefined),
  );
  return { policy: { ...before, status }, cluster: 'c#1' };
}

test("a change of the repository's owner makes every claim due once, including a claim that waits for a retry", () => {
  const failed = { phase: 'Failed', failures: 9, finishedAt: hoursAgo(0), volumeId: 'id-c' } as const;
  const backups = [succeeded('a', 2), backup('c', failed)];
  expect(started(backups, afterReport({ term: 1 }))).toEqual([]);
  expect(started(backups, afterReport({ term: 3 })).sort()).toEqual(['a', 'c']);
  const tried = backups.map((one) => ({ ...one, status: { ...one.status, term: 3 } }));
  expect(started(tried, afterReport({ term: 3 }))).toEqual([]);
});

test('reports an inherited repository as a note, not as a problem', () => {
  const inherited = afterReport({ term: 2, isInherited: true });
  const health = (world: typeof inherited) => healthOf({ ...world, backups: [] }, nowMs);
  expect(health(inherited)).toMatchObject({ problems: [], notes: [expect.stringContaining('take-over')] });
  expect(health(afterReport({ term: 3, isInherited: false }, inherited.policy))?.notes).toBeUndefined();
});

test('a claim whose newest backup has vanished counts as not backed up, and is due', () => {
  const backups = ['a', 'c'].map((name) => backup(name, { ...succeeded(name, 2).status, snapshot: `of-${name}` }));
  const world = afterReport({}, afterReport({ damage: 'gone', lostSnapshots: ['of-a'] }).policy);
  expect([started(backups, world), healthOf({ ...world, backups }, nowMs)?.backedUp]).toEqual([['a'], 1]);
});

test('reports an overdue check only in the cluster that owns the repository', () => {
  const problems = (hours: number, owner = 'c#1') => {
    const world = withStatus({ cluster: 'c#1', openedBy: 'c#1', owner, prunedAt: hoursAgo(hours) });
    return healthOf({ ...world, backups: [succeeded('a', 1)] }, nowMs)?.problems.filter((one) => /overdue/.test(one));
  };
  expect([problems(30), problems(100), problems(100, 'other#1')].map((all) => all?.length)).toEqual([0, 1, 0]);
});

test('a maintenance job never tells an agent that predates completion records to expire or prune', async () => {
  const jobs: object[] = [];
  const context = {
    ...{ cluster: 'c#1', signal: new AbortController().signal, clock: { nowMs: () => nowMs, monotonicMs: () => 0 } },
    client: { get: async () => ({ ...policy, data: { RESTIC_PASSWORD: 'eA==' } }) },
    call: async (_node: string, _id: string, job: object) => jobs.push(job) && { state: 'done', result: {} },
  };
  await runMaintenance(context as never, policy, expiring, async () => undefined);
  expect(jobs).toMatchObject([{ keep: undefined, prune: false, order: { keep: { last: 7 }, prune: true } }]);
});

test.each([
  { state: 'done', result: {} },
  { state: 'failed', message: 'full' },
])('an attempt that ends as $state counts as the backup that an owner change requires', async (answer) => {
  const world = afterReport({ term: 3 });
  const [start] = plan([succeeded('a', 2)], world).start;
  const context = {
    ...{ signal: new AbortController().signal, clock: { nowMs: () => nowMs, monotonicMs: () => 0 } },
    client: { get: async () => ({ ...policy, data: { RESTIC_PASSWORD: 'eA==' } }) },
    informers: { of: () => ({ byNamespace: () => [], get: () => undefined }) },
    ...{ logger: { warn: () => undefined }, call: async () => answer },
  };
  const status: BackupStatus = {};
  await runBackup(
    context as never,
    start!,
    async (_kind, _object, patch) => void Object.assign(status, patch),
    world.policy,
  );
  expect(status.phase).toBe(answer.state === 'done' ? 'Succeeded' : 'Failed');
  expect(started([backup('a', status)], world)).toEqual([]);
});

test("a maintenance order expects each claim's newest backup, if the current owner took it", () => {
  const taken = (name: string, successTerm: number, phase: 'Succeeded' | 'Failed') =>
    backup(name, { ...succeeded(name, 2).status, snapshot: name, successTerm, term: 2, phase });
  const backups = [taken('a', 2, 'Succeeded'), taken('b', 1, 'Failed'), taken('c', 2, 'Failed')];
  const { policy: owned } = afterReport({ term: 2 });
  expect(maintenanceOrder(owned, expiring, backups, 'c#1').expected).toEqual(['a', 'c']);
  expect(maintenanceOrder(owned, expiring, backups, 'c#2').expected).toEqual([]);
});

test('a backup that vanished together with its record stays expected until spec.requestedAt changes', () => {
  const { policy: damaged } = afterReport({ damage: 'gone', lostSnapshots: ['a'], missingSnapshots: ['a'] });
  const expected = (of: typeof policy) => maintenanceOrder(of, expiring, [], 'c#1').expected;
  const changed = { ...damaged, metadata: { generation: damaged.metadata!.generation! + 1 } };
  const saved = { ...changed, spec: { ...changed.spec, requestedAt: hoursAgo(0) } };
  const checked = afterReport({ damage: '' }, saved).policy;
  expect([damaged, changed, saved, checked].map(expected)).toEqual([['a'], ['a'], [], []]);
});

test('removed backups of deleted claims are reported as a note until their records are gone', () => {
  const noted = afterReport({}, afterReport({ removed: '4f1c09ab of shop/a' }).policy);
  const health = (world: typeof noted) => healthOf({ ...world, backups: [] }, nowMs);
  expect(health(noted)).toMatchObject({ problems: [], notes: [expect.stringContaining('4f1c09ab')] });
  expect(health(afterReport({ removed: '' }, noted.policy))?.notes).toBeUndefined();
});

test('failed maintenance on a deleted node does not count as a repository failure', async () => {
  const lastPatch = async (present: object | undefined) => {
    let elapsedMs = 0;
    const patches: object[] = [];
    const context = {
      ...{ signal: new AbortController().signal, logger: { warn: () => undefined } },
      clock: { nowMs: () => nowMs, monotonicMs: () => (elapsedMs += 100_000) },
      client: { get: async () => ({ ...policy, data: { RESTIC_PASSWORD: 'eA==' } }) },
      informers: { of: () => ({ get: () => present }) },
      call: () => Promise.reject(new Error('no response')),
    };
    await runMaintenance(context as never, policy, expiring, async (_kind, _object, one) => void patches.push(one));
    return patches.at(-1);
  };
  expect(await lastPatch(undefined)).toEqual({ node: null });
  expect(await lastPatch(node('n1'))).toMatchObject({ problem: 'no response', failures: 1 });
});
