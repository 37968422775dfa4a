import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { saveAddon } from '../store.ts';
import { addonCluster, patience } from '../testing/cluster.ts';
import { installCommand } from './command.ts';
import { type Observation, planRun } from './plan.ts';
import { chartLabel, type HelmChart, type HelmChartSpec, helmResources } from './types.ts';

const chartOf = (spec: HelmChartSpec, uid?: string): HelmChart => ({
  apiVersion: 'helm.cattle.io/v1',
  kind: 'HelmChart',
  metadata: { namespace: 'default', name: 'shop', ...(uid && { uid }) },
  spec,
});
const encode = (text: string | Buffer) => Buffer.from(text).toString('base64');
const none = { secrets: new Map(), configMaps: new Map() };

describe('installCommand', () => {
  it('passes user text literally, without flag injection or variable expansion', () => {
    const set = { a: 'x,y', b: '$(password)', c: 3, d: 'true', e: '{x,y}' };
    const { args } = installCommand(chartOf({ chart: '--post-renderer=sh', set }, 'u'), undefined, none);
    expect(args.slice(-8)).toEqual([
      ...['--set-string=a=x\\,y', '--set-string=b=$$(password)', '--set=c=3', '--set=d=true', '--set-string=e={x,y}'],
      ...['--', 'shop', '--post-renderer=sh'],
    ]);
  });

  it('passes HelmChartConfig values last, and credentials through environment variables', () => {
    const secrets = new Map<string, Record<string, string>>([
      ['more', { 'values.yaml': encode('two') }],
      ['login', { username: encode('me'), password: encode('secret') }],
    ]);
    const spec = { chart: 'c', valuesContent: 'one', valuesSecrets: [{ name: 'more' }], authSecret: { name: 'login' } };
    const { args, files } = installCommand(chartOf(spec, 'u'), { valuesContent: 'three' }, { ...none, secrets });
    const values = args.flatMap((arg) => /^--values=\/input\/(.*)/.exec(arg)?.[1] ?? []);
    expect(values.map((name) => files[name])).toEqual(['one', 'two', 'three'].map(encode));
    expect(args).toContain('--password=$(password)');
  });

  it.each<[HelmChartSpec, RegExp]>([
    [{}, /needs spec.chart/],
    [{ chartContent: 'not base64!' }, /not Base64/],
    [{ chart: 'c', valuesSecrets: [{ name: 'x' }] }, /Secret default\/x is missing/],
    [{ chart: 'https://%{KUBERNETES_API}%/static/charts/a.tgz' }, /only k3s supports/],
  ])('refuses %j', (spec, message) => {
    expect(() => installCommand(chartOf(spec), undefined, none)).toThrow(message);
  });
});

describe('planRun', () => {
  const running = { number: 1, inputs: 'a', state: 'Running', failures: 0 } as const;
  const failed = {
    ...running,
    state: 'Failed',
    failures: 2,
    error: 'no',
    failedAt: new Date(0).toISOString(),
  } as const;
  const job = { state: 'Failed', error: 'no' } as const;
  it.each<[string, Partial<Observation>, object]>([
    ['never interrupts a started Helm', { run: running, job: { state: 'Started' }, inputs: 'b' }, { action: 'wait' }],
    [
      'replaces a Job that has not started',
      { run: running, job: { state: 'Pending' }, inputs: 'b' },
      { action: 'start' },
    ],
    ['does not repeat a success whose Job is gone', { run: { ...running, state: 'Succeeded' } }, { action: 'wait' }],
    ['backs off after a failure', { run: failed, job, nowMs: 10_000 }, { action: 'wait', afterMs: 20_000 }],
    [
      'retries after the backoff',
      { run: failed, job, nowMs: 30_000 },
      { action: 'start', run: { number: 2, failures: 2 } },
    ],
    ['stops retrying at the retry limit', { run: failed, job, nowMs: 1e9, maxRetries: 1 }, { action: 'wait' }],
    ['retries when the Job is deleted', { run: failed, maxRetries: 0 }, { action: 'start' }],
    ['starts at once with new inputs', { run: failed, job, inputs: 'b' }, { action: 'start', run: { failures: 0 } }],
  ])('%s', (_, seen, step) => {
    expect(
      planRun({ run: undefined, job: undefined, inputs: 'a', maxRetries: undefined, nowMs: 0, ...seen }),
    ).toMatchObject(step);
  });
});

describe('the controller', { timeout: 60_000 }, () => {
  const key = { namespace: 'default', name: 'shop' };
  const revisionKey = { namespace: 'default', name: 'sh.helm.release.v1.shop.v1' };

  async function setUp() {
    const cluster = await addonCluster();
    const { client } = cluster;
    await saveAddon(client, 'helm', {});
    await cluster.until('helm', /^Ready/);
    const job = (run: number) =>
      vi.waitFor(async () => {
        const { items } = await client.list<Job>(resources.jobs, { namespace: 'kube-system' });
        expect(items.map(({ metadata }) => metadata?.name?.split('-').at(-1))).toEqual([String(run)]);
        return items[0]!;
      }, patience);
    const storeRevision = (status: string, uid = '') => {
      const release = encode(encode(gzipSync(JSON.stringify({ info: { status }, manifest: '' }))));
      const labels = { owner: 'helm', name: 'shop', version: '1', status, [chartLabel]: uid };
      return client.create<Secret>(resources.secrets, { metadata: { ...revisionKey, labels }, data: { release } });
    };
    return { ...cluster, job, storeRevision };
  }

  it('forbids a namespace administrator to write a HelmChart', async () => {
    const { client, clientFor } = await setUp();
    const rbac = (resource: string) => ({ group: 'rbac.authorization.k8s.io', version: 'v1', resource });
    const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }];
    await client.create(rbac('roles'), { metadata: key, rules });
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: key.name };
    await client.create(rbac('rolebindings'), { metadata: key, roleRef, subjects: [{ kind: 'User', name: 'tenant' }] });
    const tenant = clientFor({ name: 'tenant', groups: [] });
    await expect(tenant.create(helmResources.charts, chartOf({ chart: 'c' }))).rejects.toThrow(/needs cluster-admin/);
    const config = { ...chartOf({}), kind: 'HelmChartConfig' };
    await expect(tenant.create(helmResources.configs, config)).rejects.toThrow(/needs cluster-admin/);
  });

  it('marks the revision of an interrupted Helm run as failed before the next run', async () => {
    const { client, job, storeRevision } = await setUp();
    const { metadata } = await client.create(helmResources.charts, chartOf({ chart: 'c' }));
    await job(1);
    await storeRevision('pending-upgrade', metadata?.uid);
    await client.patch(helmResources.charts, key, 'merge', { spec: { version: '2' } });
    await job(2);
    const stored = await client.get<Secret>(resources.secrets, revisionKey);
    const release = JSON.parse(gunzipSync(Buffer.from(atob(stored.data!.release!), 'base64')).toString());
    expect([stored.metadata?.labels?.status, release.info.status]).toEqual(['failed', 'failed']);
  });

  it('does not uninstall a release that the deleted HelmChart has never written to', async () => {
    const { client, job, storeRevision } = await setUp();
    await storeRevision('deployed');
    await client.create(helmResources.charts, chartOf({ chart: 'c' }));
    await job(1);
    await client.delete(helmResources.charts, key);
    await expect.poll(async () => (await client.list(helmResources.charts)).items, patience).toEqual([]);
    expect((await client.list(resources.jobs)).items).toEqual([]);
  });
});
