import { describe, expect, it } from 'vitest';
import type { Job } from '../api/generated/types/batch-v1.ts';
import type { ConfigMap, Pod } from '../api/generated/types/core-v1.ts';
import { type GroupVersionResource, resources } from '../api/types.ts';
import { customResourceDefinitions } from '../controllers/shared/custom-resources.ts';
import { findAddon, saveAddon } from './store.ts';
import { addonCluster, patience } from './testing/cluster.ts';
import { addonResource, type BuiltInAddon, type Manifest, ownerLabel } from './types.ts';

const things = { group: 'example.com', version: 'v1', resource: 'things' };
const object = (apiVersion: string, kind: string, key: string, content: object = {}): Manifest => {
  const [name = '', namespace] = key.split('/').reverse();
  return { apiVersion, kind, metadata: { name, ...(namespace && { namespace }) }, ...content };
};
const config = (key: string, value = '1') => object('v1', 'ConfigMap', key, { data: { value } });
const thing = (key: string) => object('example.com/v1', 'Thing', key);
const claim = (key: string) =>
  object('v1', 'PersistentVolumeClaim', key, {
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  });
const definition = object('apiextensions.k8s.io/v1', 'CustomResourceDefinition', 'things.example.com', {
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Thing', plural: 'things' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
  },
});
const failedJob = {
  startTime: '2026-01-01T00:00:00Z',
  conditions: ['FailureTarget', 'Failed'].map((type) => ({ type, status: 'True', message: 'no database' })),
};
const labels = { app: 'web' };
const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image: 'web:1' }] } };

async function setUp(builtIns: BuiltInAddon[] = []) {
  const cluster = await addonCluster({ builtIns });
  const { client } = cluster;
  const names = async (resource: GroupVersionResource, namespace?: string) =>
    (await client.list(resource, { namespace })).items.flatMap(({ metadata }) =>
      metadata?.deletionTimestamp ? [] : [metadata?.name],
    );
  const enable = async (manifests: Manifest[], state = /^Ready/, adopt = false) => {
    await saveAddon(client, 'mine', { adopt }, manifests);
    return cluster.until('mine', state);
  };
  const value = (name: string) =>
    client.get<ConfigMap>(resources.configMaps, { namespace: 'default', name }).then(
      ({ data }) => data?.value,
      () => undefined,
    );
  return { ...cluster, names, enable, value };
}

describe('add-ons', { timeout: 60_000 }, () => {
  it('applies in dependency order, repairs drift, and prunes what was removed', async () => {
    const { client, enable, names, value } = await setUp();
    await enable([thing('shop/a'), config('a'), config('b'), definition, object('v1', 'Namespace', 'shop')]);
    expect(await names(things)).toEqual(['a']);
    await client.patch(resources.configMaps, { namespace: 'default', name: 'a' }, 'merge', { data: { value: 'x' } });
    await client.delete(resources.configMaps, { namespace: 'default', name: 'b' });
    await expect.poll(() => Promise.all([value('a'), value('b')]), patience).toEqual(['1', '1']);

    // The test runs no namespace controller, so the deletion of the namespace never finishes.
    await enable([config('a', '2')], /Namespace shop: waiting for its deletion/);
    expect([await value('a'), await value('b')]).toEqual(['2', undefined]);
    expect(await names(customResourceDefinitions)).not.toContain('things.example.com');
    expect(await names(resources.secrets, 'kube-system')).toHaveLength(1);
  });

  it('runs a Job once for each version of its manifest, and remembers that it failed', async () => {
    const { client, enable, lead, names, until, value } = await setUp();
    const key = { namespace: 'default', name: 'seed' };
    const seed = (image: string) => {
      const pod = { spec: { restartPolicy: 'Never', containers: [{ name: 'seed', image }] } };
      return object('batch/v1', 'Job', 'seed', { spec: { ttlSecondsAfterFinished: 5, template: pod } });
    };
    const expire = () => client.delete(resources.jobs, key, { propagationPolicy: 'Background' });
    await enable([seed('seed:1')]);
    await expire();
    await lead();
    await enable([seed('seed:1'), config('a')]);
    expect([await value('a'), await names(resources.jobs)]).toEqual(['1', []]);

    await enable([seed('seed:2')]);
    await client.patch(resources.jobs, key, 'merge', { status: failedJob }, 'status');
    await until('mine', /^Failed: .*no database/);
    await expire();
    await until('mine', /^Failed: Job default\/seed: it failed, and has been deleted/);
    expect(await names(resources.jobs)).toEqual([]);
  });

  it('lets a Job expire only once its result is recorded, so a leader that crashes cannot forget it', async () => {
    const { client, lead, until } = await setUp();
    const key = { namespace: 'default', name: 'seed' };
    const pod = { spec: { restartPolicy: 'Never', containers: [{ name: 'seed', image: 'seed:1' }] } };
    const seed = object('batch/v1', 'Job', 'seed', { spec: { ttlSecondsAfterFinished: 0, template: pod } });
    const timeToLive = async () => (await client.get<Job>(resources.jobs, key)).spec?.ttlSecondsAfterFinished;
    const created = Promise.withResolvers<void>();
    const crashing = new Proxy(client, {
      get: (_, method: keyof typeof client) =>
        method === 'patch'
          ? async (...args: Parameters<typeof client.patch>) => {
              const result = await client.patch(...args);
              return args[0].resource === 'jobs' ? new Promise(() => created.resolve()) : result;
            }
          : (client[method] as () => unknown).bind(client),
    });
    await lead(undefined, crashing);
    await saveAddon(client, 'mine', {}, [seed]);
    await created.promise;
    await client.patch(resources.jobs, key, 'merge', { status: failedJob }, 'status');
    expect(await timeToLive()).toBeUndefined();

    await lead();
    await expect.poll(timeToLive, patience).toBe(0);
    await client.delete(resources.jobs, key, { propagationPolicy: 'Background' });
    await until('mine', /^Failed: Job default\/seed: it failed, and has been deleted/);
  });

  it('sets the TTL on a running Job whose manifest has changed, so that it can expire', async () => {
    const { client, enable } = await setUp();
    const key = { namespace: 'default', name: 'seed' };
    const seed = (image: string) => {
      const pod = { spec: { restartPolicy: 'Never', containers: [{ name: 'seed', image }] } };
      return object('batch/v1', 'Job', 'seed', { spec: { ttlSecondsAfterFinished: 5, template: pod } });
    };
    await enable([seed('seed:1')]);
    await enable([seed('seed:2')], /^Failed: .*immutable/);
    expect((await client.get<Job>(resources.jobs, key)).spec?.ttlSecondsAfterFinished).toBe(5);
  });

  it('falls back to the previous image if the new one cannot be pulled after an upgrade, and reports it', async () => {
    const version = (revision: number): BuiltInAddon => ({
      name: 'web',
      description: '',
      revision,
      options: { image: { description: '', default: `web:${revision}` } },
      earlierImages: { 1: 'web:1', 2: 'web:2' },
      render: ({ image }) => [config('web', image)],
    });
    const { client, lead, until, value } = await setUp([version(1)]);
    const start = async (name: string, image: string, state: object) => {
      const spec = { containers: [{ name, image }] };
      await client.create(resources.pods, object('v1', 'Pod', `default/${name}`, { spec }));
      const container = { name, image, imageID: '', ready: false, restartCount: 0, state };
      const status = { startTime: '2020-01-01T00:00:00Z', containerStatuses: [container] };
      await client.patch(resources.pods, { namespace: 'default', name }, 'merge', { status }, 'status');
    };
    await saveAddon(client, 'web', {});
    await until('web', /^Ready/);
    await lead({ builtIns: [version(2)] });
    await expect.poll(() => value('web'), patience).toBe('web:2');
    await start('offline', 'web:2', { waiting: { reason: 'ImagePullBackOff' } });
    await until('web', /^Ready: the add-on still runs web:1.*Load web:2.*--set image=/);
    expect(await value('web')).toBe('web:1');

    // Once the new image has run, a failed pull is an ordinary failure.
    await start('loaded', 'web:2', { running: {} });
    await saveAddon(client, 'web', {});
    await until('web', /^Ready: $/);
    await expect.poll(async () => (await findAddon(client, 'web'))?.metadata?.annotations ?? {}, patience).toEqual({});
    expect(await value('web')).toBe('web:2');
  });

  it('never prunes volumes, their owners, namespaces with content, or CRDs with objects', async () => {
    const { client, enable, names } = await setUp();
    const set = object('apps/v1', 'StatefulSet', 'set', {
      spec: {
        replicas: 0,
        selector: { matchLabels: labels },
        template,
        persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
      },
    });
    const spaces = ['data', 'used'].map((name) => object('v1', 'Namespace', name));
    await enable([...spaces, claim('data/db'), definition, thing('owner'), thing('other'), set], /StatefulSet/);
    await client.create(resources.configMaps, config('used/theirs'));
    const { uid } = (await client.get(things, { namespace: 'default', name: 'owner' })).metadata!;
    const owned = (manifest: Manifest, owner: object) => ({
      ...manifest,
      metadata: { ...manifest.metadata, ownerReferences: [owner as never] },
    });
    const between = await client.create<ConfigMap>(
      resources.configMaps,
      owned(config('default/between'), { apiVersion: 'example.com/v1', kind: 'Thing', name: 'owner', uid }),
    );
    const owner = { apiVersion: 'v1', kind: 'ConfigMap', name: 'between', uid: between.metadata?.uid };
    await client.create(resources.persistentVolumeClaims, owned(claim('default/made'), owner));

    expect((await enable([config('a')])).notes).toEqual([
      'kept Thing default/owner: PersistentVolumeClaim default/made would be deleted with it',
      'kept StatefulSet default/set: its claims would be deleted with it',
      'kept PersistentVolumeClaim data/db: it is a volume or a snapshot of one',
      'kept CustomResourceDefinition things.example.com: it still has objects',
      'kept Namespace data: it holds PersistentVolumeClaim db',
      'kept Namespace used: it holds ConfigMap theirs',
    ]);
    expect(await names(things)).toEqual(['owner']);
    expect(await names(resources.persistentVolumeClaims)).toEqual(['db', 'made']);
    expect(await names(resources.namespaces)).toEqual(expect.arrayContaining(['data', 'used']));
  });

  it('takes over an existing object only with adopt, and prunes only its own objects', async () => {
    const { client, enable, value } = await setUp();
    for (const name of ['a', 'b']) await client.create(resources.configMaps, config(`default/${name}`, 'theirs'));
    await enable([config('a')], /^Failed: ConfigMap default\/a: it exists already; pass --adopt/);
    await enable([config('b'), config('c')], /^Ready/, true);
    expect([await value('a'), await value('b')]).toEqual(['theirs', '1']);
    await saveAddon(client, 'other', { adopt: true }, [config('b', '2')]);
    await expect
      .poll(async () => (await findAddon(client, 'other'))?.status?.message, patience)
      .toMatch(/belongs to the add-on mine/);
    for (const name of ['other', 'mine']) await client.delete(addonResource, { name });
    await expect.poll(async () => (await client.list(addonResource)).items, patience).toEqual([]);
    expect([await value('a'), await value('b'), await value('c')]).toEqual(['theirs', undefined, undefined]);
  });

  it('prunes nothing while a manifest is invalid, has an unknown kind, is listed twice or was tampered with', async () => {
    const { client, enable, value, lead, until } = await setUp();
    await enable([config('a')]);
    await enable([config('Bad_Name')], /^Failed: ConfigMap default\/Bad_Name: .*invalid/);
    await enable([thing('a')], /^Failed: Thing a: the cluster has no such kind in example.com\/v1$/);
    await enable([config('b'), config('default/b')], /^Failed: ConfigMap default\/b is listed twice/);
    const key = { namespace: 'kube-system', name: (await findAddon(client, 'mine'))!.spec.manifests!.secret };
    await client.delete(resources.secrets, key);
    await client.create(resources.secrets, object('v1', 'Secret', `${key.namespace}/${key.name}`));
    await lead();
    await until('mine', /^Failed: Secret .* does not match its digest/);
    expect(await value('a')).toBe('1');
  });

  it('reports an image that cannot be pulled as a failure, until the manifest names another image', async () => {
    const { client, enable, until } = await setUp();
    await enable(
      [object('apps/v1', 'Deployment', 'web', { spec: { selector: { matchLabels: labels }, template } })],
      /rollout/,
    );
    const metadata = { namespace: 'default', name: 'web-1', labels };
    const pod = await client.create<Pod>(resources.pods, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { ...template.spec, nodeName: 'n1' },
    });
    const state = { waiting: { reason: 'ErrImagePull', message: 'no such\nhost' } };
    const containerStatuses = [{ name: 'web', image: 'web:1', imageID: '', ready: false, restartCount: 0, state }];
    await client.update(resources.pods, { ...pod, status: { containerStatuses } }, 'status');
    await until('mine', /^Failed: Deployment default\/web: node n1 cannot pull web:1 .*: no such host$/);
    const corrected = { ...template, spec: { containers: [{ name: 'web', image: 'web:2' }] } };
    const spec = { selector: { matchLabels: labels }, template: corrected };
    expect((await enable([object('apps/v1', 'Deployment', 'web', { spec })], /./)).phase).toBe('Progressing');
  });

  it('applies a higher revision of a built-in add-on, but never a lower one', async () => {
    const at = (revision: number): BuiltInAddon[] => [
      { name: 'own', description: '', revision, options: {}, render: () => [config('a', String(revision))] },
    ];
    const { client, lead, until, value } = await setUp(at(1));
    await saveAddon(client, 'own', {});
    await until('own', /^Ready/);
    await lead({ builtIns: at(2) });
    await expect.poll(async () => (await findAddon(client, 'own'))?.status?.revision, patience).toBe(2);
    await lead({ builtIns: at(1) });
    await until('own', /a newer version/);
    expect(await value('a')).toBe('2');
    const stored = await client.get(resources.configMaps, { namespace: 'default', name: 'a' });
    expect(stored.metadata?.labels).toEqual({ [ownerLabel]: 'own' });
  });

  it('lets only a cluster administrator write an Addon', async () => {
    const { client, clientFor, enable } = await setUp();
    await enable([config('a')]);
    const rbac = (resource: string) => ({ group: 'rbac.authorization.k8s.io', version: 'v1', resource });
    const bind = (name: string, role: string) =>
      client.create(
        rbac('clusterrolebindings'),
        object('rbac.authorization.k8s.io/v1', 'ClusterRoleBinding', name, {
          roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: role },
          subjects: [{ kind: 'User', name }],
        }),
      );
    const rules = [{ apiGroups: [addonResource.group], resources: ['*'], verbs: ['*'] }];
    await client.create(
      rbac('clusterroles'),
      object('rbac.authorization.k8s.io/v1', 'ClusterRole', 'addons', { rules }),
    );
    await Promise.all([bind('tenant', 'addons'), bind('boss', 'cluster-admin')]);
    const change = (name: string, subresource?: string) =>
      clientFor({ name, groups: [] }).patch(
        addonResource,
        { name: 'mine' },
        'merge',
        { spec: { adopt: true }, status: { inventory: [] } },
        subresource,
      );
    await expect(change('tenant')).rejects.toThrow(/needs cluster-admin/);
    await expect(change('tenant', 'status')).rejects.toThrow(/needs cluster-admin/);
    await change('boss');
  });
});
