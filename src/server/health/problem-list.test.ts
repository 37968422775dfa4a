import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { TypedObject } from '../../api/types.ts';
import { rbacResources } from '../../apiserver/authorization/rbac/policy.ts';
import { startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import type { Sources } from '../../health/check.ts';
import { type Problem, problemKinds } from '../../health/problem.ts';
import { ManualClock } from '../../lib/clock.ts';
import { MetricsRegistry, metrics } from '../../lib/metrics/registry.ts';
import { freshMs, maxResultAgeMs, ProblemList, scrapeWaitMs } from './problem-list.ts';

const failedBackup = (namespace: string) => ({ metadata: { namespace, name: 'data' }, status: { problem: 'denied' } });
const objects: Record<string, readonly object[]> = {
  nodes: [{ metadata: { name: 'n1' } }],
  volumebackuppolicies: [{ spec: { to: '/backups' }, status: { problem: 'wrong password' } }],
  // The first namespace alone exceeds the limit of a kind.
  volumebackups: [...Array.from({ length: 30 }, () => failedBackup('bank')), failedBackup('shop')],
};
let reads = 0;
const sources: Sources = {
  masters: async () => [
    { id: 1, name: 'm1', status: { role: 'leader', leaderId: 1, isStoreFull: true, spaceWarning: 'full' } },
    { id: 2, name: 'm2', status: undefined },
  ],
  certificates: () => Promise.reject(new Error('unreadable')),
  async objects({ resource, select }) {
    reads++;
    const all = (objects[resource.resource] ?? []) as TypedObject[];
    return all.map(select).filter((fact) => fact !== undefined);
  },
};
const clock = new ManualClock();
let list: ProblemList;
let http: Awaited<ReturnType<typeof startHttpHarness>>;

beforeAll(async () => {
  http = await startHttpHarness({}, {}, [], { problems: (context, namespace) => list.readAs(context, namespace) });
  list = new ProblemList({ api: http.api, sources, clock });
  list.addMetrics(metrics);
});
afterAll(() => http.stop());

async function seenBy(as: string, namespace = ''): Promise<string[]> {
  const { problems } = (await http.call('GET', `/ui/problems?namespace=${namespace}`, { as })).body;
  return (problems as Problem[]).map(({ kind, subject }) => `${kind} ${subject.namespace ?? subject.name}`);
}

async function grantToEve(name: string, rule: object, namespace?: string): Promise<void> {
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  const role = { apiVersion, kind: 'ClusterRole', metadata: { name }, rules: [rule] };
  await http.client.create(rbacResources.clusterRoles, role);
  await http.client.create(namespace ? rbacResources.roleBindings : rbacResources.clusterRoleBindings, {
    apiVersion,
    kind: namespace ? 'RoleBinding' : 'ClusterRoleBinding',
    metadata: { name, ...(namespace && { namespace }) },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
    subjects: [{ kind: 'User', name: 'eve' }],
  });
}

test('a user sees only the problems whose facts the user may read', async () => {
  expect(await seenBy('admin', 'shop')).toEqual([
    'store-full m1',
    'node-not-ready n1',
    'volume-repository-failed default',
    'master-unreachable m2',
    'volume-backup-failed shop',
    'check-failed certificates',
  ]);
  expect((await http.call('GET', '/ui/problems', { as: 'none' })).status).toBe(401);
  expect(await seenBy('eve', 'shop')).toEqual([]);

  await http.client.create(
    { group: '', version: 'v1', resource: 'namespaces' },
    {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: 'shop' },
    },
  );
  // A RoleBinding gives no access to nodes or to the policy, although its role names them.
  await grantToEve('all', { apiGroups: ['*'], resources: ['*'], verbs: ['list'] }, 'shop');
  await expect.poll(() => seenBy('eve', 'shop')).toEqual(['volume-backup-failed shop']);
  expect([await seenBy('eve', 'bank'), await seenBy('eve')]).toEqual([[], []]);

  await grantToEve('masters', { nonResourceURLs: ['/debug/masters'], verbs: ['get'] });
  await expect.poll(() => seenBy('eve')).toEqual(['master-unreachable m2']);
});

test('a scrape counts all problems in one series per kind, and reuses recent results', async () => {
  const scrape = async () => (await http.call('GET', '/metrics')).text.match(/^trimast_problems\{.*/gm)!;
  const series = await scrape();
  expect(series).toHaveLength(Object.keys(problemKinds).length);
  expect(series).toContain('trimast_problems{kind="volume-backup-failed",severity="warning"} 31');
  expect(series).toContain('trimast_problems{kind="node-not-ready",severity="critical"} 1');

  objects.nodes = [];
  reads = 0;
  expect([await scrape(), reads]).toEqual([series, 0]);
  clock.advance(freshMs);
  expect(await scrape()).toContain('trimast_problems{kind="node-not-ready",severity="critical"} 0');
});

test('a scrape does not wait for a slow check, and uses its last result until that is too old', async () => {
  const [time, registry] = [new ManualClock(), new MetricsRegistry()];
  let response = Promise.withResolvers<void>();
  const masters = () => response.promise.then(sources.masters);
  new ProblemList({ api: http.api, sources: { ...sources, masters }, clock: time }).addMetrics(registry);
  const scrape = async () => {
    const refreshed = registry.refresh().then(() => 'done');
    await setImmediate();
    time.advance(scrapeWaitMs);
    expect(await Promise.race([refreshed, setImmediate('waiting')])).toBe('done');
    const count = (kind: string) => Number(new RegExp(`kind="${kind}".* (\\d+)`).exec(registry.text())![1]);
    return { unreachable: count('master-unreachable'), unchecked: count('check-failed') };
  };
  const respondAndWait = async (durationMs: number) => {
    response.resolve();
    await setImmediate();
    response = Promise.withResolvers();
    time.advance(durationMs);
  };
  // The check of the certificates always fails here, and four checks need the masters.
  expect(await scrape()).toEqual({ unreachable: 0, unchecked: 5 });
  await respondAndWait(freshMs);
  expect(await scrape()).toEqual({ unreachable: 1, unchecked: 1 });
  await respondAndWait(maxResultAgeMs);
  expect(await scrape()).toEqual({ unreachable: 0, unchecked: 5 });
});
