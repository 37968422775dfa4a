import { expect, test } from 'vitest';
import type { PodSpec, ResourceQuota, ResourceQuotaSpec } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { createLocalClient } from '../local-client.ts';
import { ResourceApi } from '../resource-api.ts';
import { admin, configMap, createTestApi } from '../testing/test-api.ts';

const quotas = { group: '', version: 'v1', resource: 'resourcequotas' };
const configMaps = { group: '', version: 'v1', resource: 'configmaps' };
const key = { name: 'q', namespace: 'default' };

/** Creates a quota with the status that the controller would set. */
async function quotaOf(client: ApiClient, spec: ResourceQuotaSpec, used?: Record<string, string>): Promise<void> {
  const object = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: key, spec };
  const made = await client.create<ResourceQuota>(quotas, object);
  const hard = spec.hard ?? {};
  const none = Object.fromEntries(Object.keys(hard).map((name) => [name, '0']));
  await client.update(quotas, { ...made, status: { hard, used: { ...none, ...used } } }, 'status');
}

async function usedOf(client: ApiClient): Promise<unknown> {
  return (await client.get<ResourceQuota>(quotas, key)).status?.used;
}

const pod = (name: string, requests?: Record<string, string>, spec: Partial<PodSpec> = {}): KubernetesObject => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, namespace: 'default' },
  spec: { containers: [{ name: 'c', image: 'i', ...(requests && { resources: { requests } }) }], ...spec },
});

test("a creation is charged to the quota; one that exceeds the quota gets Kubernetes' message and is not charged", async () => {
  const { client } = await createTestApi();
  await quotaOf(client, { hard: { pods: '3', 'requests.cpu': '1', 'requests.memory': '1Gi' } });
  await client.create(resources.pods, pod('a', { cpu: '600m', memory: '256Mi' }));
  expect(await usedOf(client)).toEqual({ pods: '1', 'requests.cpu': '600m', 'requests.memory': '256Mi' });
  const refused = client.create(resources.pods, pod('b', { cpu: '500m', memory: '1Mi' }));
  await expect(refused).rejects.toMatchObject({
    code: 403,
    message:
      'pods "b" is forbidden: exceeded quota: q, requested: requests.cpu=500m, used: requests.cpu=600m, limited: requests.cpu=1',
  });
  await expect(client.create(resources.pods, pod('c'))).rejects.toThrow(
    'pods "c" is forbidden: failed quota: q: must specify requests.cpu for: c; requests.memory for: c',
  );
  await expect(client.create(resources.pods, pod('a', { cpu: '1m', memory: '1Mi' }))).rejects.toThrow('already exists');
  expect(await usedOf(client)).toEqual({ pods: '1', 'requests.cpu': '600m', 'requests.memory': '256Mi' });
});

test('a quota without status.used rejects a creation, and a quota without a status is not enforced', async () => {
  const { client } = await createTestApi();
  const object = { apiVersion: 'v1', kind: 'ResourceQuota', metadata: key, spec: { hard: { configmaps: '1' } } };
  const made = await client.create<ResourceQuota>(quotas, object);
  await client.create(configMaps, configMap('a'));
  await client.update(quotas, { ...made, status: { hard: { configmaps: '1' } } }, 'status');
  await expect(client.create(configMaps, configMap('b'))).rejects.toThrow(
    'status unknown for quota: q, resources: configmaps',
  );
});

test('concurrent creations through two masters fill the quota exactly', async () => {
  const { client, store } = await createTestApi();
  const other = createLocalClient(new ResourceApi({ store }), { user: admin });
  await quotaOf(client, { hard: { 'count/configmaps': '7' } });
  const results = await Promise.allSettled(
    Array.from({ length: 40 }, (_, index) => (index % 2 ? client : other).create(configMaps, configMap(`c${index}`))),
  );
  const refused = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
  expect(refused.length).toBe(33);
  expect(refused.every((error) => isReason(error, 'Forbidden'))).toBe(true);
  expect(await usedOf(client)).toEqual({ 'count/configmaps': '7' });
  expect((await client.list(configMaps, { namespace: 'default' })).items).toHaveLength(7);
});

test('applies the BestEffort, Terminating and PriorityClass scopes', async () => {
  for (const [spec, inside, outside] of [
    [{ scopes: ['BestEffort'] }, pod('in'), pod('out', { cpu: '1' })],
    [{ scopes: ['Terminating'] }, pod('in', undefined, { activeDeadlineSeconds: 60 }), pod('out')],
    [
      { scopeSelector: { matchExpressions: [{ scopeName: 'PriorityClass', operator: 'In', values: ['high'] }] } },
      pod('in', undefined, { priorityClassName: 'high' }),
      pod('out'),
    ],
  ] as [ResourceQuotaSpec, KubernetesObject, KubernetesObject][]) {
    const { client } = await createTestApi();
    const high = { apiVersion: 'scheduling.k8s.io/v1', kind: 'PriorityClass', metadata: { name: 'high' }, value: 9 };
    await client.create({ group: 'scheduling.k8s.io', version: 'v1', resource: 'priorityclasses' }, high);
    await quotaOf(client, { hard: { pods: '1' }, ...spec });
    await client.create(resources.pods, outside);
    expect(await usedOf(client)).toEqual({ pods: '0' });
    await client.create(resources.pods, inside);
    expect(await usedOf(client)).toEqual({ pods: '1' });
  }
});

test('an update is charged for what it adds; a dry run is checked but not charged', async () => {
  const { client, api } = await createTestApi();
  await quotaOf(client, { hard: { services: '2', 'services.nodeports': '1' } });
  const service = (name: string, type: string) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, namespace: 'default' },
    spec: { type, ports: [{ port: 80 }], selector: { a: 'b' } },
  });
  const made = await client.create(resources.services, service('a', 'ClusterIP') as never);
  await client.update(resources.services, { ...(made as object), spec: service('a', 'NodePort').spec } as never);
  expect(await usedOf(client)).toEqual({ services: '1', 'services.nodeports': '1' });
  const context = { user: admin };
  const target = { resource: resources.services, namespace: 'default' };
  const dry = (type: string) => api.create(context, target, { object: service('b', type) as never }, { dryRun: true });
  await dry('ClusterIP');
  await expect(dry('NodePort')).rejects.toThrow('exceeded quota: q, requested: services.nodeports=1');
  expect(await usedOf(client)).toEqual({ services: '1', 'services.nodeports': '1' });
});

test.each([
  ['limits.memory=2Gi', { limits: { memory: '0' } }, { limits: { memory: '2Gi' } }],
  ['limits.memory=2Gi', { limits: { memory: '1Mi' } }, { limits: { memory: '2Gi' } }],
  ['requests.cpu=1', { requests: { cpu: '1m' } }, { requests: { cpu: '1' } }],
  [
    'requests.example.com/gpu=1',
    { requests: { 'example.com/gpu': '0' }, limits: { 'example.com/gpu': '0' } },
    { limits: { 'example.com/gpu': '1' } },
  ],
])(
  "pod-level resources that are lower than the container's own do not reduce the quota charge of %s",
  async (charge, whole, own) => {
    const spec = { resources: whole, containers: [{ name: 'c', image: 'i', resources: own }] };
    const { client } = await createTestApi();
    await quotaOf(client, { hard: { [charge.split('=')[0]!]: '0' } });
    await expect(client.create(resources.pods, pod('a', undefined, spec))).rejects.toThrow(`requested: ${charge},`);
  },
);

test('a pod-level limit that the containers share is charged once', async () => {
  const { client } = await createTestApi();
  await quotaOf(client, { hard: { 'limits.memory': '1Gi' } });
  const limited = { limits: { memory: '1Gi' }, requests: { memory: '1Mi' } };
  const containers = ['a', 'b'].map((name) => ({ name, image: 'i', resources: limited }));
  await client.create(resources.pods, pod('a', undefined, { resources: { limits: limited.limits }, containers }));
  expect(await usedOf(client)).toEqual({ 'limits.memory': '1Gi' });
});

test('empty or zero pod-level resources do not exempt a pod from a quota or its scope', async () => {
  const { client } = await createTestApi();
  await quotaOf(client, { hard: { 'requests.memory': '1Mi' }, scopes: ['NotBestEffort'] });
  const zero = { resources: { requests: { memory: '0' } } };
  await expect(client.create(resources.pods, pod('a', { memory: '1Gi' }, zero))).rejects.toThrow('exceeded quota');
  const empty = { resources: { requests: {} } };
  await expect(client.create(resources.pods, pod('a', { cpu: '1' }, empty))).rejects.toThrow('must specify');
});
