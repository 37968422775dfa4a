import { beforeEach, expect, test } from 'vitest';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { createTestApi, grant } from '../testing/test-api.ts';
import type { UserInfo } from '../types.ts';

const claims = resources.resourceClaims;
const key = { namespace: 'default', name: 'c' };
const apiGroups = [claims.group];
const device = { driver: 'gpu.test', pool: 'p', device: 'd' };
const matchFields = [{ key: 'metadata.name', operator: 'In', values: ['n1'] }];
const allocation = (more: object = {}) => ({
  devices: { results: [{ request: 'r', ...device, ...more }] },
  nodeSelector: { nodeSelectorTerms: [{ matchFields }] },
});
const specWith = (more: object = {}) => ({
  devices: { requests: [{ name: 'r', exactly: { deviceClassName: 'gpu', ...more } }] },
});
let t: Awaited<ReturnType<typeof createTestApi>>;

beforeEach(async () => {
  t = await createTestApi();
  await t.client.create<KubernetesObject>(claims, { metadata: key, spec: specWith() });
});

const write = (user: UserInfo, status: object) => t.clientFor(user).patch(claims, key, 'merge', { status }, 'status');
const statusWriter = (name: string) =>
  grant(t.client, name, { verbs: ['patch'], apiGroups, resources: ['resourceclaims/status'] });

test('allocating a claim needs permission on resourceclaims/binding, with the verb of the request', async () => {
  const user = await statusWriter('scheduler');
  const binding = { apiGroups, resources: ['resourceclaims/binding'] };
  await grant(t.client, user.name, { ...binding, verbs: ['update'] });
  await expect(write(user, { allocation: allocation() })).rejects.toThrow('resourceclaims/binding", verb="patch"');
  await grant(t.client, user.name, { ...binding, verbs: ['patch'] });
  await write(user, { allocation: allocation() });
});

test("writing a device's status needs permission on resourceclaims/driver for that driver and node", async () => {
  await t.client.patch(claims, key, 'merge', { status: { allocation: allocation() } }, 'status');
  const user = await statusWriter('system:serviceaccount:default:driver');
  const on = (node: string) => ({ ...user, extra: { 'authentication.kubernetes.io/node-name': [node] } });
  const allow = (verb: string, driver: string) =>
    grant(t.client, user.name, {
      verbs: [verb],
      apiGroups,
      resources: ['resourceclaims/driver'],
      resourceNames: [driver],
    });
  await allow('arbitrary-node:patch', 'other.test');
  await expect(write(on('n1'), { devices: [device] })).rejects.toThrow('[associated-node:patch arbitrary-node:patch]');
  await allow('associated-node:patch', 'gpu.test');
  await write(on('n1'), { devices: [device] });
  await expect(write(on('n2'), { devices: null })).rejects.toThrow('verb="[arbitrary-node:patch]"');
  await allow('arbitrary-node:patch', 'gpu.test');
  await write(on('n2'), { devices: null });
});

test('adminAccess is allowed only in a namespace with the admin-access label', async () => {
  const spec = specWith({ adminAccess: true });
  const metadata = { ...key, name: 'admin' };
  const status = { allocation: allocation({ adminAccess: true }) };
  const writes = [
    () => t.client.create<KubernetesObject>(claims, { metadata, spec }),
    () =>
      t.client.create<KubernetesObject>(
        { ...claims, resource: 'resourceclaimtemplates' },
        { metadata, spec: { spec } },
      ),
    () => t.client.patch(claims, key, 'merge', { status }, 'status'),
  ];
  for (const one of writes) await expect(one()).rejects.toThrow('admin access to devices requires');
  const labels = { 'resource.kubernetes.io/admin-access': 'true' };
  await t.client.patch(resources.namespaces, { name: 'default' }, 'merge', { metadata: { labels } });
  for (const one of writes) await one();
});
