import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import type { Job } from '../../api/generated/types/batch-v1.ts';
import type { Event, Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { ClusterObjects } from '../cluster-objects.ts';
import { saveAddon } from '../store.ts';
import { addonCluster, patience } from '../testing/cluster.ts';
import { jobNameOf } from './job.ts';
import { adoptAnnotation, chartLabel, type HelmChart, helmResources, trustAnnotation } from './types.ts';
import { lastUnverified, verifyRevisions } from './verify.ts';

const key = { namespace: 'kube-system', name: 'shop' };
const chartOf = (annotations = {}): HelmChart => ({
  ...{ apiVersion: 'helm.cattle.io/v1', kind: 'HelmChart' },
  metadata: { ...key, annotations },
  spec: { chart: 'shop', targetNamespace: 'default' },
});
const revisionKey = (version: number) => ({ namespace: 'default', name: `sh.helm.release.v1.shop.v${version}` });
const listing = (name: string) =>
  `---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, namespace: kube-public}\n`;
const json = (fields: object = {}) =>
  JSON.stringify({ name: 'shop', namespace: 'default', version: 1, manifest: listing('own'), ...fields });
const revision = (text = json(), version = 1, status = 'deployed'): Secret => ({
  metadata: { ...revisionKey(version), labels: { owner: 'helm', name: 'shop', version: String(version), status } },
  data: { release: btoa(gzipSync(text).toString('base64')) },
});

async function setUp() {
  const cluster = await addonCluster();
  const { client } = cluster;
  await saveAddon(client, 'helm', {});
  await cluster.until('helm', /^Ready/);
  const annotations = { 'meta.helm.sh/release-name': 'shop', 'meta.helm.sh/release-namespace': 'default' };
  await client.create(resources.configMaps, { metadata: { namespace: 'kube-public', name: 'own', annotations } });
  await client.create(resources.configMaps, { metadata: { namespace: 'kube-public', name: 'foreign' } });
  const jobs = async () => (await client.list<Job>(resources.jobs)).items;
  /** Waits until the chart's status message matches `pattern`. A ready chart counts as having the message "ready". */
  const says = (pattern: RegExp) =>
    vi.waitFor(async () => {
      const [ready] = (await client.get<HelmChart>(helmResources.charts, key)).status?.conditions ?? [];
      expect(ready?.status === 'True' ? 'ready' : (ready?.message ?? '')).toMatch(pattern);
    }, patience);
  const annotate = (annotations: object) =>
    client.patch(helmResources.charts, key, 'merge', { metadata: { annotations } });
  return { ...cluster, jobs, says, annotate };
}

describe("a release's revisions", { timeout: 120_000 }, () => {
  it('are protected from a namespace administrator while the chart exists, except for harmless updates', async () => {
    const { client, clientFor, says } = await setUp();
    const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'team' };
    const rbac = (resource: string) => ({ group: roleRef.apiGroup, version: 'v1', resource });
    const metadata = { namespace: 'default', name: 'team' };
    await client.create(rbac('roles'), { metadata, rules: [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }] });
    await client.create(rbac('rolebindings'), { metadata, roleRef, subjects: [{ kind: 'User', name: 'team' }] });
    const team = clientFor({ name: 'team', groups: [] });
    await client.create(resources.secrets, revision());
    await client.create(helmResources.charts, chartOf());
    await says(/runs Helm/);

    const { secrets } = resources;
    const labels = revision().metadata!.labels!;
    await team.create(secrets, { metadata: { ...metadata, labels: { ...labels, name: 'other' } } });
    await team.update(secrets, await team.get<Secret>(secrets, revisionKey(1)));
    await client.patch(secrets, revisionKey(1), 'merge', { metadata: { finalizers: ['example.com/backup'] } });
    await team.patch(secrets, revisionKey(1), 'merge', { metadata: { annotations: { a: 'b' }, finalizers: null } });
    const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'gone', uid: 'gone' }];
    for (const write of [
      () => team.patch(secrets, revisionKey(1), 'merge', { metadata: { ownerReferences } }),
      () => team.patch(secrets, revisionKey(1), 'merge', { metadata: { finalizers: ['example.com/stay'] } }),
      () => team.patch(secrets, revisionKey(1), 'merge', { immutable: true }),
      () => team.patch(secrets, revisionKey(1), 'merge', { data: revision(json({ manifest: '' })).data }),
      () => team.patch(secrets, revisionKey(1), 'merge', { metadata: { labels: null } }),
      () => team.create(secrets, revision(json(), 2)),
      () => team.create(secrets, { metadata: revisionKey(2) }),
      () => team.create(secrets, { metadata: { namespace: 'default', generateName: 'any-', labels } }),
      () => team.patch(secrets, metadata, 'merge', { metadata: { labels } }),
      () => team.delete(secrets, revisionKey(1)),
      () => team.deleteCollection(secrets, { namespace: 'default', labelSelector: 'name=shop' }),
    ])
      await expect(write(), String(write)).rejects.toThrow(/needs cluster-admin/);
    const cleaner = clientFor({ name: 'system:serviceaccount:kube-system:namespace-controller', groups: [] });
    await cleaner.delete(secrets, revisionKey(1));

    await client.delete(helmResources.charts, key);
    await vi.waitFor(() => team.create(secrets, revision()), patience);
  });

  it('block the Job if they predate the chart and list objects outside the release', async () => {
    const { client, jobs, says } = await setUp();
    const foreign = listing('foreign');
    const list = `{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: ConfigMap, metadata: {name: foreign, namespace: kube-public}}]}]}`;
    const cases: [Secret[], RegExp][] = [
      [[revision(json({ manifest: listing('own') + foreign }))], /foreign, which does not belong/],
      [[revision(json({ manifest: list }))], /foreign, which does not belong/],
      [[revision(json({ manifest: listing('own') + foreign.replace('---\n', '---') }))], /foreign, which does not/],
      [[revision(json({ manifest: foreign })), revision(json({ version: 2 }), 2, 'failed')], /foreign, which does not/],
      [
        [revision(json({ manifest: foreign, version: 9 }), 1, 'superseded'), revision(json({ version: 2 }), 2)],
        /foreign/,
      ],
      [[revision(json({ namespace: 'kube-public' }))], /another release/],
      [[revision(json({ Manifest: foreign }))], /not in the format/],
      [[revision(json({ manifest: foreign }).replace(/}$/, ',"manifest":null}'))], /not in the format/],
    ];
    const cluster = new ClusterObjects(
      client,
      [{ ...resources.configMaps, kind: 'ConfigMap', namespaced: true }],
      () => [],
    );
    const guarded = { ...chartOf(), status: { guard: { id: '', lastUnverified: 2 } } };
    for (const [revisions, message] of cases)
      await expect(verifyRevisions(cluster, guarded, revisions.toReversed())).rejects.toThrow(message);

    await client.create(resources.secrets, revision(json({ manifest: foreign })));
    await client.create(helmResources.charts, chartOf());
    await says(/foreign, which does not belong/);
    expect(await jobs()).toEqual([]);
  });

  it('block an uninstall until they are approved, if they predate the chart and have delete hooks', async () => {
    const { client, jobs, says, annotate } = await setUp();
    await client.create(resources.secrets, revision(json({ hooks: [{ events: ['pre-delete'] }] })));
    await client.create(helmResources.charts, chartOf({ [adoptAnnotation]: 'true' }));
    await says(/^ready$/);
    await client.delete(helmResources.charts, key);
    await says(/hooks that run on uninstall.*trust-revisions=1$/);
    expect(await jobs()).toEqual([]);
    await annotate({ [trustAnnotation]: '1' });
    await says(/runs Helm/);
    await expect
      .poll(async () => (await jobs())[0]?.spec?.template.spec?.containers[0]?.args?.[0], patience)
      .toBe('uninstall');
  });

  it('do not block an uninstall if they are unverified but a newer revision is verified, even a failed one', async () => {
    const text = (version: number) => json({ version, manifest: '', hooks: [{ events: ['pre-delete'] }] });
    const revisions = [revision(text(2), 2, 'failed'), revision(text(1))];
    const metadata = { ...key, deletionTimestamp: new Date(0).toISOString() };
    const verify = (lastUnverified: number) =>
      verifyRevisions(undefined!, { ...chartOf(), metadata, status: { guard: { id: '', lastUnverified } } }, revisions);
    await verify(1);
    await expect(verify(2)).rejects.toThrow(/hooks that run on uninstall/);
  });

  it("need no verification if they are unchanged since the chart's last Job succeeded", () => {
    const chart = { ...chartOf(), metadata: { ...key, uid: 'u' } };
    const stored = (resourceVersion: string, uid = 'u') => ({
      metadata: { resourceVersion, labels: { version: '3', [chartLabel]: uid } },
    });
    const job = (type: string) => ({
      metadata: { resourceVersion: '10' },
      status: { conditions: [{ type, status: 'True' }] },
    });
    expect([
      lastUnverified(chart, [stored('9')], job('Complete')),
      lastUnverified(chart, [stored('11')], job('Complete')),
      lastUnverified(chart, [stored('9', 'other')], job('Complete')),
      lastUnverified(chart, [stored('9')], job('Failed')),
      lastUnverified(chart, [stored('9')], undefined),
    ]).toEqual([0, 3, 3, 3, 3]);
  });
});

describe('a chart that is marked for adoption', { timeout: 60_000 }, () => {
  it('runs Helm only once its inputs change', async () => {
    const { client, jobs, says } = await setUp();
    await client.create(resources.secrets, revision());
    const chart = await client.create(helmResources.charts, chartOf({ [adoptAnnotation]: 'true' }));
    await says(/^ready$/);
    expect(await jobs()).toEqual([]);
    await client.patch(helmResources.charts, key, 'merge', { spec: { version: '2.0.0' } });
    await expect
      .poll(async () => (await jobs()).map(({ metadata }) => metadata?.name), patience)
      .toEqual([jobNameOf(chart, 1)]);
  });

  it('keeps the deployed version when its values change, if it specifies no version', async () => {
    const { client, jobs, says } = await setUp();
    await client.create(resources.secrets, revision(json({ chart: { metadata: { name: 'shop', version: '1.0.0' } } })));
    await client.create(helmResources.charts, chartOf({ [adoptAnnotation]: 'true' }));
    await says(/^ready$/);
    const versionAfter = async (spec: object, run: number) => {
      const name = jobNameOf(await client.patch<HelmChart>(helmResources.charts, key, 'merge', { spec }), run);
      const job = await vi.waitUntil(async () => (await jobs()).find((one) => one.metadata?.name === name), patience);
      return job.spec?.template.spec?.containers[0]?.args?.filter((arg) => arg.startsWith('--version'));
    };
    expect(await versionAfter({ valuesContent: 'size: 2' }, 1)).toEqual(['--version=1.0.0']);
    expect(await versionAfter({ chart: 'oci://example.com/shop:3.0.0' }, 2)).toEqual([]);
    expect(await versionAfter({ chart: 'shop', version: '2.0.0' }, 3)).toEqual(['--version=2.0.0']);
  });

  it('installs nothing if no release is deployed, until the adopt annotation is removed', async () => {
    const { client, jobs, says, annotate } = await setUp();
    await client.create(helmResources.charts, chartOf({ [adoptAnnotation]: 'true' }));
    await says(/no release default\/shop to adopt/);
    expect(await jobs()).toEqual([]);
    await annotate({ [adoptAnnotation]: null });
    await says(/runs Helm/);
  });
});

it('a HelmChartConfig without a chart gets a warning', { timeout: 60_000 }, async () => {
  const { client } = await setUp();
  await client.create(helmResources.charts, chartOf());
  for (const name of ['shop', 'traefik'])
    await client.create(helmResources.configs, {
      ...chartOf(),
      kind: 'HelmChartConfig',
      metadata: { ...key, name },
      spec: {},
    });
  const warned = async () =>
    (await client.list<Event>(resources.events)).items.flatMap(({ reason, involvedObject: { kind, name } }) =>
      reason === 'NoHelmChart' ? [`${kind}/${name}`] : [],
    );
  await expect.poll(warned, patience).toEqual(['HelmChartConfig/traefik']);
});
