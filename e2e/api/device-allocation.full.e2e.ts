/**
 * Tests device taints, partitions, shared devices, binding conditions and extended resources through kubectl, on a
 * hollow node.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const apiVersion = 'resource.k8s.io/v1';
let nodeName: string;

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--hollow', '1');
  nodeName = (await cluster.json<{ items: Node[] }>('get nodes')).items[0]!.metadata!.name!;
});

afterAll(async () => {
  await cluster.destroy();
});

const apply = (...items: object[]) =>
  cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const object = (kind: string, name: string, spec: object) => ({ apiVersion, kind, metadata: { name }, spec });

/** Returns a DeviceClass, and a pool of the same name with one ResourceSlice for each of `parts`. */
function driverOf(name: string, parts: object[], classSpec = {}) {
  const driver = `${name}.example.com`;
  const pool = { name, generation: 1, resourceSliceCount: parts.length };
  return [
    object('DeviceClass', name, { selectors: [{ cel: { expression: `device.driver == "${driver}"` } }], ...classSpec }),
    ...parts.map((part, index) => object('ResourceSlice', `${name}-${index}`, { driver, nodeName, pool, ...part })),
  ];
}

const podOf = (name: string, resources: object, spec = {}) => ({
  ...object('Pod', name, {
    terminationGracePeriodSeconds: 1,
    containers: [{ name: 'c', image: 'none', resources }],
    ...spec,
  }),
  apiVersion: 'v1',
});

const claiming = (name: string, deviceClassName: string, more = {}) => [
  object('ResourceClaim', name, { devices: { requests: [{ name: 'r', exactly: { deviceClassName, ...more } }] } }),
  podOf(name, { claims: [{ name: 'd' }] }, { resourceClaims: [{ name: 'd', resourceClaimName: name }] }),
];

const scheduled = (name: string) => cluster.kubectl(`wait pod/${name} --for=condition=PodScheduled --timeout=60s`);
const shows = (command: string, text: string) =>
  waitFor(text, async () => (await cluster.kubectl(command)).includes(text));
const refused = (name: string) => shows(`describe pod ${name}`, 'cannot allocate all claims');

test('a DeviceTaintRule previews evictions with effect None, and with NoExecute evicts pods and blocks new ones until it is deleted', async () => {
  const rule = (effect: string) =>
    object('DeviceTaintRule', 'repair', { deviceSelector: { pool: 'tainted' }, taint: { key: 'repair', effect } });
  await apply(...driverOf('tainted', [{ devices: [{ name: 'd' }] }]), ...claiming('victim', 'tainted'));
  await scheduled('victim');
  await apply(rule('None'));
  await shows('get devicetaintrule repair -o json', '1 pod would be evicted in 1 namespace');
  await apply(rule('NoExecute'));
  await cluster.kubectl('wait pod/victim --for=delete --timeout=60s');
  await apply(...claiming('late', 'tainted'));
  await refused('late');
  expect(await cluster.must('explain', 'late')).toContain('DynamicResources: cannot allocate');
  await cluster.kubectl('delete devicetaintrule repair');
  await scheduled('late');
});

test('two pods share one partition of a device, and a third stays pending because the capacity and counters are used up', async () => {
  const counters = { memory: { value: '8Gi' } };
  const partition = (name: string) => ({
    name,
    allowMultipleAllocations: true,
    capacity: { cores: { value: '1' } },
    consumesCounters: [{ counterSet: 'card', counters }],
  });
  await apply(
    ...driverOf('split', [{ sharedCounters: [{ name: 'card', counters }] }, { devices: ['a', 'b'].map(partition) }]),
  );
  const half = (name: string) => apply(...claiming(name, 'split', { capacity: { requests: { cores: '500m' } } }));
  for (const name of ['first', 'second']) await half(name).then(() => scheduled(name));
  await half('third');
  await refused('third');
});

test('a pod whose device has binding conditions is not bound until the driver reports the device attached', async () => {
  const devices = [{ name: 'd', bindingConditions: ['Attached'], bindingFailureConditions: ['Failed'] }];
  await apply(...driverOf('remote', [{ devices }]), ...claiming('waiting', 'remote'));
  await shows('describe pod waiting', 'BindingConditionsPending');
  expect((await cluster.json<Pod>('get pod waiting')).spec?.nodeName).toBeUndefined();
  const conditions = [
    { type: 'Attached', status: 'True', reason: 'Done', message: '', lastTransitionTime: '2026-01-01T00:00:00Z' },
  ];
  const status = { devices: [{ driver: 'remote.example.com', pool: 'remote', device: 'd', conditions }] };
  await cluster.kubectl(
    `patch resourceclaim waiting --subresource=status --type=merge -p ${JSON.stringify({ status })}`,
  );
  await scheduled('waiting');
});

test("a pod that requests a DeviceClass's extended resource is scheduled with a generated ResourceClaim", async () => {
  const resource = 'example.com/gpu';
  await apply(...driverOf('plain', [{ devices: [{ name: 'd' }] }], { extendedResourceName: resource }));
  await apply(podOf('classic', { limits: { [resource]: 1 } }));
  await scheduled('classic');
  expect(await cluster.kubectl('get resourceclaims')).toMatch(/classic-extended-resources-\w{5} +allocated,reserved/);
});
