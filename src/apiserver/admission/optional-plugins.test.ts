import { expect, test } from 'vitest';
import type { Pod, Service } from '../../api/generated/types/core-v1.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { createLocalClient } from '../local-client.ts';
import { ResourceApi } from '../resource-api.ts';
import { admin, createTestApi, namespace, pod, serviceAccount } from '../testing/test-api.ts';
import { type AdmissionConfig, checkAdmissionConfig } from './config.ts';

const within = (name: string, object: KubernetesObject) => ({
  ...object,
  metadata: { ...object.metadata, namespace: name },
});
const podWith = (name: string, spec: object) => ({ ...pod(name), spec: { ...(pod(name).spec as object), ...spec } });

/** The client `before` writes without the plugins, to create objects that predate them. */
async function clients(admissionConfig: AdmissionConfig) {
  const { store, client: before } = await createTestApi();
  const time = { ms: 1_700_000_000_000 };
  const api = new ResourceApi({ store, admissionConfig, clock: { ...systemClock, nowMs: () => time.ms } });
  const as = (name: string) => createLocalClient(api, { user: { ...admin, name } });
  const addNamespace = async (name: string, labels: Record<string, string> = {}) => {
    await before.create(resources.namespaces, { ...namespace(name), metadata: { name, labels } });
    await before.create(resources.serviceAccounts, within(name, serviceAccount('default')));
  };
  return { before, client: as('admin'), as, time, addNamespace };
}

test('AlwaysPullImages overrides the pull policy, except for built-in images', async () => {
  const { client } = await clients({ alwaysPullImages: true });
  const container = (name: string, image: string) => ({ name, image, imagePullPolicy: 'Never' });
  const { spec } = (await client.create(
    resources.pods,
    podWith('a', {
      initContainers: [container('first', 'init:1')],
      containers: [container('main', 'app:1'), container('shell', 'trimast.local/busybox:latest')],
      volumes: [{ name: 'data', image: { reference: 'data:1', pullPolicy: 'Never' } }],
    }),
  )) as Pod;
  const policies = [...spec!.initContainers!, ...spec!.containers].map(({ imagePullPolicy }) => imagePullPolicy);
  expect(policies).toEqual(['Always', 'Always', 'Never']);
  expect(spec!.volumes![0]!.image!.pullPolicy).toBe('Always');
});

test('AlwaysPullImages allows relabelling an existing pod whose pull policy is not Always, but not changing its image', async () => {
  const { client, before } = await clients({ alwaysPullImages: true });
  const old = await before.create(resources.pods, podWith('a', { containers: [{ name: 'main', image: 'app:1' }] }));
  const labelled = { ...old, metadata: { ...old.metadata, labels: { a: 'b' } } };
  const changed: KubernetesObject = structuredClone(await client.update(resources.pods, labelled));
  (changed as Pod).spec!.containers[0]!.image = 'private:1';
  await expect(client.update(resources.pods, changed)).rejects.toThrow('"private:1" needs the pull policy Always');
});

test('DenyServiceExternalIPs rejects new addresses, and allows existing ones to be kept or removed', async () => {
  const { client, before } = await clients({ denyServiceExternalIPs: true });
  const service = (name: string, externalIPs: string[]) => ({
    ...{ apiVersion: 'v1', kind: 'Service', metadata: { name, namespace: 'default' } },
    spec: { ports: [{ port: 80 }], externalIPs },
  });
  await expect(client.create(resources.services, service('new', ['192.0.2.1']))).rejects.toThrow('external IPs');
  await client.create(resources.services, service('plain', []));
  const old = await before.create(resources.services, service('old', ['192.0.2.1', '192.0.2.2']));
  const having = (externalIPs: string[]) => ({ ...old, spec: { ...(old as Service).spec, externalIPs } });
  await expect(client.update(resources.services, having(['192.0.2.3']))).rejects.toThrow('external IPs');
  await client.update(resources.services, having(['192.0.2.2']));
});

test('EventRateLimit enforces the namespace and server limits, and their tokens refill over time', async () => {
  const { client, time, addNamespace } = await clients({
    eventRateLimits: [
      { type: 'Namespace', qps: 1, burst: 2 },
      { type: 'Server', qps: 1, burst: 3 },
    ],
  });
  await addNamespace('other');
  const report = (namespace: string) =>
    client
      .create(resources.events, {
        ...{ apiVersion: 'v1', kind: 'Event', metadata: { generateName: 'e-', namespace } },
        involvedObject: { kind: 'Pod', name: 'a', namespace },
      })
      .then(
        () => 'ok',
        (error: Error & { code: number }) => `${error.code} ${error.message}`,
      );
  const results: string[] = [];
  for (const name of ['default', 'default', 'default', 'other', 'other']) results.push(await report(name));
  expect(results).toEqual([
    ...['ok', 'ok', '429 limit reached on type Namespace for key default'],
    ...['ok', '429 limit reached on type Server for key server'],
  ]);
  time.ms += 1_000;
  expect([await report('default'), await report('default')]).toEqual(['ok', expect.stringContaining('429')]);
});

test('default Pod Security levels apply unless a label or an exemption overrides them', async () => {
  const exemptions = { namespaces: ['exempt'], usernames: ['trusted'], runtimeClasses: ['sandbox'] };
  const { client, as, addNamespace } = await clients({ podSecurity: { enforce: 'baseline', exemptions } });
  await addNamespace('exempt', { 'pod-security.kubernetes.io/enforce': 'restricted' });
  await addNamespace('open', { 'pod-security.kubernetes.io/enforce': 'privileged' });
  await client.create(
    { group: 'node.k8s.io', version: 'v1', resource: 'runtimeclasses' },
    { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: 'sandbox' }, handler: 'runsc' },
  );
  const bad = (name: string, more = {}) => podWith(name, { hostNetwork: true, ...more });
  await expect(client.create(resources.pods, bad('a'))).rejects.toThrow('violates PodSecurity "baseline:latest"');
  await client.create(resources.pods, pod('plain'));
  await client.create(resources.pods, within('exempt', bad('b')));
  await client.create(resources.pods, within('open', bad('c')));
  await as('trusted').create(resources.pods, bad('d'));
  await client.create(resources.pods, bad('e', { runtimeClassName: 'sandbox' }));
});

test('a Pod Security version without the leading "v" is rejected', () => {
  expect(() => checkAdmissionConfig({ podSecurity: { version: '1.34' } })).toThrow('must be "latest" or "v1.x"');
  checkAdmissionConfig({ podSecurity: { version: 'v1.34' } });
});
