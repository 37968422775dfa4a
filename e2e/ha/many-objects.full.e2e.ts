/** Runs masters with little memory and a small heap, and creates more small objects than their caches can hold. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { Lease } from '../../src/api/generated/types/coordination-v1.ts';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { LimitedMasters } from '../support/limited-masters.ts';
import { connect } from '../support/writer.ts';

const limitBytes = 768 << 20;
const heapMiB = 216;
const timeout = 400_000;
const inFlight = 64;
const namespace = 'filled';
const widgets = { group: 'example.com', version: 'v1', resource: 'widgets' };
const definition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: widgets.group,
    scope: 'Namespaced',
    names: { plural: widgets.resource, kind: 'Widget' },
    versions: [
      {
        ...{ name: 'v1', served: true, storage: true },
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
      },
    ],
  },
};

/**
 * The objects that fill the store: pods that have little in common, ConfigMaps that are all metadata, and custom
 * resources that grow 20-fold when decoded.
 */
const fillers: readonly [GroupVersionResource, (name: string) => object][] = [
  [
    resources.pods,
    (name) => {
      const env = Array.from({ length: 10 }, (_, index) => ({ name: `${name}-${index}`, value: `${index}-${name}` }));
      const containers = [{ name, image: `example.com/${name}`, env }];
      return { apiVersion: 'v1', kind: 'Pod', spec: { containers, nodeSelector: { absent: name } } };
    },
  ],
  [
    resources.configMaps,
    (name) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { annotations: { a: name.repeat(1_200) } } }),
  ],
  [widgets, () => ({ apiVersion: 'example.com/v1', kind: 'Widget', spec: { parts: Array(300).fill({}) } })],
];

const cluster = new Cluster();
let masters: LimitedMasters;
let client: HttpClient;
let count = 0;

function create(): Promise<unknown> {
  const [resource, make] = fillers[count % fillers.length]!;
  const name = `object-${count++}`;
  const object = make(name) as KubernetesObject;
  return client.create(resource, { ...object, metadata: { ...object.metadata, namespace, name } });
}

beforeAll(async () => {
  await cluster.up('--workers', '0', '--hollow', '2');
  client = connect(cluster.kubeconfig);
  await cluster.kubectl('apply -f -', JSON.stringify(definition));
  await cluster.kubectl(`create namespace ${namespace}`);
  await cluster.kubectl('create deployment web --image=busybox --replicas=4');
  await cluster.kubectl('create configmap held');
  await cluster.kubectl('patch configmap held -p {"metadata":{"finalizers":["example.com/hold"]}}');
  await cluster.kubectl('rollout status deployment/web');
  vi.stubEnv('NODE_OPTIONS', `--max-old-space-size=${heapMiB}`);
  masters = await LimitedMasters.of(cluster, limitBytes);
}, timeout);

afterAll(async () => {
  vi.unstubAllEnvs();
  client?.close();
  await cluster.destroy();
  masters?.removeCgroups();
});

test('creates are refused with advice to add memory before any master runs out of it', { timeout }, async () => {
  let refusal: string | undefined;
  const fill = async () => {
    while (refusal === undefined && masters.areAlive)
      await create().catch((error: unknown) => {
        if (String(error).includes('space is used up')) refusal = String(error);
      });
  };
  await Promise.all(Array.from({ length: inFlight }, fill));
  console.log(`after ${count} objects: ${refusal}`);
  masters.expectAllAlive();
  expect(refusal).toContain('give the masters more memory');
});

test('with the store full, nodes keep renewing their Leases after the leader restarts, and creates are still refused', {
  timeout,
}, async () => {
  await masters.restart((await cluster.leader()).name);
  const renewals = async () =>
    (await client.list<Lease>(resources.leases, { namespace: 'kube-node-lease' })).items.map(
      ({ spec }) => spec!.renewTime,
    );
  const before = await waitFor('the Leases', renewals, timeout);
  expect(before).toHaveLength(2);
  await waitFor('renewals', async () => (await renewals()).every((time, index) => time !== before[index]), timeout);
  await expect(create()).rejects.toThrow('space is used up');
  masters.expectAllAlive();
});

test('with the store full, pods, finalizers and namespaces can be deleted, and creates then succeed again', {
  timeout,
}, async () => {
  await cluster.kubectl('delete configmap held --wait=false');
  await cluster.kubectl('scale deployment web --replicas=3');
  await cluster.kubectl('delete deployment web --cascade=foreground --wait=false');
  const hasNoPods = async () => (await client.list<Pod>(resources.pods, { namespace: 'default' })).items.length === 0;
  await waitFor('the pods to go', hasNoPods, timeout);
  await cluster.kubectl('patch configmap held -p {"metadata":{"finalizers":null}}');
  await expect(cluster.kubectl('get configmap held')).rejects.toThrow('NotFound');

  await cluster.kubectl(`delete namespace ${namespace} --wait=false`);
  const isGone = async () => (await cluster.kubectl(`get namespace ${namespace} --ignore-not-found`)) === '';
  await waitFor('the namespace to go', isGone, timeout);
  await cluster.kubectl('create configmap afterwards');
  masters.expectAllAlive();
});
