/**
 * Tests pods with ResourceClaims on the real API and store. The scheduler and controllers run with their accounts'
 * permissions.
 */
import { afterEach, expect, test } from 'vitest';
import type { Event, Node, Pod, PodSpec, ResourceQuota } from '../../../api/generated/types/core-v1.ts';
import type { DeviceTaintRule, ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { deviceTaintRules } from '../../../api/meta/device-taints.ts';
import { ApiError } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { createLocalClient } from '../../../apiserver/local-client.ts';
import { createTestApi } from '../../../apiserver/testing/test-api.ts';
import { InformerSet } from '../../../client/informer-set.ts';
import type { ApiClient } from '../../../client/types.ts';
import { controllerNames, startControllers } from '../../../controllers/index.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';
import { Prng } from '../../../lib/prng.ts';
import { startScheduler } from '../../../scheduler/scheduler.ts';
import { claimOf, gpuClass, gpus, gpusOf, taintRule } from '../../../scheduler/testing/devices.ts';

const namespace = 'default';
const patience = { timeout: 60_000, interval: 10 };
const running = ['resource-claim', 'garbage-collector', 'device-taint-eviction', 'resource-quota'];
const leaders: AbortController[] = [];
afterEach(() => {
  for (const leader of leaders.splice(0)) leader.abort();
});

const fromTemplate = { resourceClaims: [{ name: 'gpu', resourceClaimTemplateName: 'one' }] };
const sharing = (resourceClaimName: string) => ({ resourceClaims: [{ name: 'gpu', resourceClaimName }] });

/**
 * `models` lists the device models of each node. `meddle` wraps the scheduler's client, and `meddleWithControllers`
 * that of the controllers' caches.
 */
async function setUp(
  models: Record<string, string[]>,
  meddle = (client: ApiClient) => client,
  meddleWithControllers = (client: ApiClient) => client,
) {
  const { api, client, proposer } = await createTestApi({ policy: true });
  for (const [name, own] of Object.entries(models)) {
    const metadata = { name, labels: { name } };
    const made = await client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata });
    await client.update<Node>(resources.nodes, { ...made, spec: {} });
    await client.create(resources.resourceSlices, gpusOf(name, own));
  }
  await client.create(resources.deviceClasses, gpuClass);
  const one = claimOf('one', { gpu: gpus(1) });
  await client.create(resources.resourceClaimTemplates, {
    ...one,
    kind: 'ResourceClaimTemplate',
    spec: { spec: one.spec },
  });

  let term = 0;
  async function lead() {
    proposer.setTerm(++term);
    const leader = new AbortController();
    const { signal } = leader;
    const fenceTerm = term;
    const as = (name: string) =>
      createLocalClient(api, { user: { name, groups: ['system:authenticated'] }, fenceTerm });
    const scheduler = meddle(as('system:kube-scheduler'));
    void startScheduler(
      { client: scheduler, term, signal },
      { informers: new InformerSet({ client: scheduler, signal, logger }) },
      logger,
    );
    const clientOf = (account: string) => as(`system:serviceaccount:kube-system:${account}`);
    const options = {
      nodeLifecycle: { lastSeen: async () => [] },
      network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
      caPem: 'PEM',
      disabled: controllerNames.filter((name) => !running.includes(name)),
    };
    await startControllers({ client: meddleWithControllers(client), clientOf, term, signal }, options, logger);
    for (const last of leaders.splice(0, leaders.length, leader)) last.abort();
  }
  await lead();

  const claims = async () => (await client.list<ResourceClaim>(resources.resourceClaims)).items;
  return {
    client,
    lead,
    claims,
    claim: (name: string) => client.get<ResourceClaim>(resources.resourceClaims, { namespace, name }),
    run: (name: string, spec: Partial<PodSpec>, labels = {}) =>
      client.create<Pod>(resources.pods, {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { namespace, name, labels },
        spec: { containers: [{ name: 'c', image: 'i' }], ...spec },
      }),
    remove: (name: string) => client.delete(resources.pods, { namespace, name }, { gracePeriodSeconds: 0 }),
    /** Returns each pod's node, or the reason why it is unscheduled, in name order. */
    async places() {
      const { items } = await client.list<Pod>(resources.pods);
      return items.map(({ spec, status }) => spec?.nodeName ?? status?.conditions?.[0]?.message);
    },
    /** Returns the allocated devices of all claims. */
    devices: async () =>
      (await claims())
        .flatMap(({ status }) => status?.allocation?.devices?.results ?? [])
        .map(({ pool, device }) => `${pool}/${device}`)
        .sort(),
  };
}

const noneLeft = (nodes: number) => `0/${nodes} nodes are available: ${nodes} cannot allocate all claims.`;

test('each pod gets its own claim and device, and a waiting pod gets the device of a finished one', async () => {
  const world = await setUp({ a: [], b: ['x', 'x'] });
  await Promise.all(['p1', 'p2'].map((name) => world.run(name, fromTemplate)));
  await expect.poll(world.places, patience).toEqual(['b', 'b']);
  await world.run('p3', fromTemplate);
  await expect.poll(world.places, patience).toEqual(['b', 'b', noneLeft(2)]);
  expect(await world.devices()).toEqual(['b/gpu-0', 'b/gpu-1']);

  await world.client.patch(
    resources.pods,
    { namespace, name: 'p1' },
    'merge',
    { status: { phase: 'Succeeded' } },
    'status',
  );
  await expect.poll(world.places, patience).toEqual(['b', 'b', 'b']);
  const users = async () => (await world.claims()).map(({ status }) => status?.reservedFor?.[0]?.name);
  await expect.poll(users, patience).toEqual(['p2', 'p3']);
  await Promise.all(['p1', 'p2', 'p3'].map(world.remove));
  await expect.poll(world.claims, patience).toEqual([]);
});

test("pods that share a claim run on its device's node, and the device is released after the last pod", async () => {
  const world = await setUp({ a: ['x'], b: ['x'], c: ['x'] });
  const names = Array.from({ length: 20 }, (_, index) => `p${index}`);
  await Promise.all(names.map((name) => world.run(name, sharing('common'))));
  await expect
    .poll(world.places, patience)
    .toContain('0/3 nodes are available: could not find ResourceClaim "default/common".');
  await world.client.create(resources.resourceClaims, claimOf('common', { gpu: gpus(1) }));
  await expect.poll(async () => (await world.places()).join(''), patience).toMatch(/^([abc])\1{19}$/);
  const [nodeName] = await world.places();
  expect(await world.devices()).toEqual([`${nodeName}/gpu-0`]);

  await world.run('by-hand', { ...sharing('common'), nodeName });
  const users = async () => (await world.claim('common')).status?.reservedFor?.length;
  await expect.poll(users, patience).toBe(21);
  await Promise.all(names.map(world.remove));
  await expect.poll(users, patience).toBe(1);
  await world.remove('by-hand');
  await expect.poll(async () => (await world.claim('common')).metadata?.finalizers ?? [], patience).toEqual([]);
  expect(await world.devices()).toEqual([]);
});

test("a pod goes to the node that satisfies its claim's preferred alternative", async () => {
  const world = await setUp({ a: ['small'], b: ['big'], c: ['small'] });
  for (const name of ['p1', 'p2']) {
    await world.client.create(
      resources.resourceClaims,
      claimOf(name, { gpu: { big: gpus(1, 'big'), small: gpus(1, 'small') } }),
    );
    await world.run(name, sharing(name));
    // The scheduler may see a pod before its claim, so the second pod could overtake the first.
    await expect.poll(world.places, patience).toContain('b');
  }
  await expect.poll(world.places, patience).toEqual(['b', expect.stringMatching(/^[ac]$/)]);
});

test('a pod group gets devices for all of its pods, or for none', async () => {
  const world = await setUp({ a: ['x', 'x'] });
  const group = { 'pod-group.scheduling.sigs.k8s.io/name': 'g', 'pod-group.scheduling.sigs.k8s.io/min-available': '3' };
  await Promise.all(['p1', 'p2', 'p3'].map((name) => world.run(name, fromTemplate, group)));
  await expect.poll(world.places, patience).toEqual(Array(3).fill(`pod group "g": 2 of 3 pods fit. ${noneLeft(1)}`));
  expect(await world.devices()).toEqual([]);
  await world.client.patch(resources.resourceSlices, { name: 'a' }, 'merge', {
    spec: gpusOf('a', ['x', 'x', 'x']).spec,
  });
  await expect.poll(world.places, patience).toEqual(['a', 'a', 'a']);
});

test('a device allocated for a failed binding is released when its node is no longer eligible', async () => {
  const world = await setUp(
    { a: ['x'], b: [] },
    (client) =>
      new Proxy(client, {
        get: (target, verb: keyof ApiClient) =>
          verb === 'bind'
            ? (pod: { name: string }, node: string) =>
                node === 'a' ? Promise.reject(new ApiError('Forbidden', 'not there')) : target.bind(pod, node)
            : target[verb]?.bind(target),
      }),
  );
  await world.client.create(resources.resourceClaims, claimOf('common', { gpu: gpus(1) }));
  await Promise.all(['p1', 'p2'].map((name) => world.run(name, sharing('common'))));
  await expect.poll(async () => (await world.claim('common')).status?.reservedFor?.length, patience).toBe(2);
  await world.client.patch(resources.resourceSlices, { name: 'b' }, 'merge', { spec: gpusOf('b', ['x']).spec });
  await world.client.patch(resources.nodes, { name: 'a' }, 'merge', { spec: { unschedulable: true } });
  await expect.poll(world.places, patience).toEqual(['b', 'b']);
  expect(await world.devices()).toEqual(['b/gpu-0']);
});

test("a pod's status says what it lacks, and the pod is scheduled once that exists", async () => {
  const world = await setUp({ a: ['x'] });
  const request = { deviceClassName: 'later', adminAccess: true };
  const allowAdmin = (value: string) => {
    const labels = { 'resource.kubernetes.io/admin-access': value };
    return world.client.patch(resources.namespaces, { name: namespace }, 'merge', { metadata: { labels } });
  };
  await allowAdmin('true');
  await world.client.create(resources.resourceClaims, claimOf('watcher', { all: request }));
  await allowAdmin('false');
  await world.run('p', sharing('watcher'));
  await expect
    .poll(world.places, patience)
    .toEqual(['0/1 nodes are available: request all: device class later does not exist.']);
  await world.client.create(resources.deviceClasses, { ...gpuClass, metadata: { name: 'later' } });
  await expect
    .poll(world.places, patience)
    .toEqual([expect.stringContaining('admin access to devices requires the label')]);
  await allowAdmin('true');
  await expect.poll(world.places, patience).toEqual(['a']);
});

/** Wraps a client and replaces one of its methods. */
const replacing =
  <Verb extends keyof ApiClient>(replaced: Verb, by: (client: ApiClient) => unknown) =>
  (client: ApiClient) =>
    new Proxy(client, {
      get: (target, verb: keyof ApiClient) => (verb === replaced ? by(target) : target[verb]?.bind(target)),
    });

type World = Awaited<ReturnType<typeof setUp>>;

const setDevices = (world: World, name: string, devices: object[]) =>
  world.client.patch(resources.resourceSlices, { name }, 'merge', { spec: { devices } });
const podOf = (world: World, name: string) => world.client.get<Pod>(resources.pods, { namespace, name });
const disrupted = async (world: World) =>
  (await world.client.list<Pod>(resources.pods)).items
    .filter(
      ({ metadata, status }) =>
        metadata?.deletionTimestamp &&
        status?.conditions?.some(({ reason }) => reason === 'DeletionByDeviceTaintManager'),
    )
    .map(({ metadata }) => metadata?.name);
const eventMessages = async (world: World) =>
  (await world.client.list<Event>(resources.events)).items.map(({ message }) => message);

test('a DeviceTaintRule keeps pods off a device until the rule is deleted', async () => {
  const world = await setUp({ a: ['x'] });
  await world.client.create(deviceTaintRules, taintRule('NoSchedule', { pool: 'a' }));
  await world.run('p', fromTemplate);
  await expect.poll(world.places, patience).toEqual([noneLeft(1)]);
  await world.client.delete(deviceTaintRules, { name: 'broken' });
  await expect.poll(world.places, patience).toEqual(['a']);
});

test('a DeviceTaintRule reports a dry run, then evicts pods without a toleration, and others when theirs expires', async () => {
  const world = await setUp({ a: ['x', 'x', 'x'] });
  const tolerant = { key: 'broken', operator: 'Exists', effect: 'NoExecute' };
  const tolerations = { never: [], hour: [{ ...tolerant, tolerationSeconds: 3_600 }], always: [tolerant] };
  for (const [name, own] of Object.entries(tolerations)) {
    await world.client.create(resources.resourceClaims, claimOf(name, { gpu: { ...gpus(1), tolerations: own } }));
    await world.run(name, sharing(name));
  }
  await expect.poll(world.places, patience).toEqual(['a', 'a', 'a']);
  const key = { name: 'broken' };
  const progress = async () => {
    const [condition] = (await world.client.get<DeviceTaintRule>(deviceTaintRules, key)).status?.conditions ?? [];
    return `${condition?.status} ${condition?.reason}: ${condition?.message}`;
  };
  const change = (taint: object) => world.client.patch(deviceTaintRules, key, 'merge', { spec: { taint } });

  await world.client.create(deviceTaintRules, taintRule('None', {}));
  await expect
    .poll(progress, patience)
    .toBe(
      'False NoEffect: 3 published devices selected. 3 allocated devices selected. 2 pods would be evicted in 1 namespace if the effect was NoExecute.',
    );
  expect(await disrupted(world)).toEqual([]);

  await change({ effect: 'NoExecute' });
  await expect
    .poll(progress, patience)
    .toBe(
      'True PodsPendingEviction: 1 pod needs to be evicted in 1 namespace. 1 pod evicted since starting the controller.',
    );
  expect(await disrupted(world)).toEqual(['never']);

  await change({ timeAdded: '2020-01-01T00:00:00Z' });
  await expect.poll(progress, patience).toBe('False Completed: 2 pods evicted since starting the controller.');
  expect(await disrupted(world)).toEqual(['hour', 'never']);
});

test("a driver's taint evicts when the toleration expires, even if the API server lacks DeviceTaintRules", async () => {
  const older = replacing(
    'list',
    (client): ApiClient['list'] =>
      (resource, options) =>
        resource.resource === 'devicetaintrules'
          ? Promise.reject(new ApiError('NotFound', 'no such kind'))
          : client.list(resource, options),
  );
  const world = await setUp({ a: ['x'] }, older, older);
  const tolerations = [{ operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 2 }];
  await world.client.create(resources.resourceClaims, claimOf('c', { gpu: { ...gpus(1), tolerations } }));
  await world.run('p', sharing('c'));
  await expect.poll(world.places, patience).toEqual(['a']);
  await setDevices(world, 'a', [{ name: 'gpu-0', taints: [{ key: 'hot', effect: 'NoExecute' }] }]);
  await expect.poll(() => disrupted(world), patience).toEqual(['p']);
});

test('pods share a device up to its capacity, and a released share goes to a waiting pod', async () => {
  const world = await setUp({ a: [] });
  await setDevices(world, 'a', [
    { name: 'nic', allowMultipleAllocations: true, capacity: { bandwidth: { value: '10G' } } },
  ]);
  const run = async (name: string) => {
    await world.client.create(
      resources.resourceClaims,
      claimOf(name, { nic: { ...gpus(1), capacity: { requests: { bandwidth: '5G' } } } }),
    );
    await world.run(name, sharing(name));
  };
  await Promise.all(['p1', 'p2'].map(run));
  await expect.poll(world.places, patience).toEqual(['a', 'a']);
  await run('p3');
  await expect.poll(world.places, patience).toEqual(['a', 'a', noneLeft(1)]);
  await world.remove('p1');
  await expect.poll(world.places, patience).toEqual(['a', 'a']);
});

test('a pod is bound once its device is attached, and gets another device if attaching fails', async () => {
  const world = await setUp({ a: [] });
  const remote = (name: string) => [{ name, bindingConditions: ['Attached'], bindingFailureConditions: ['Failed'] }];
  const report = (device: string, type: string) => {
    const conditions = [
      { type, status: 'True', reason: 'Fabric', message: '', lastTransitionTime: '2026-01-01T00:00:00Z' },
    ];
    const status = { devices: [{ driver: 'gpu.example.com', pool: 'a', device, conditions }] };
    return world.client.patch(resources.resourceClaims, { namespace, name: 'c' }, 'merge', { status }, 'status');
  };
  await setDevices(world, 'a', remote('first'));
  await world.client.create(resources.resourceClaims, claimOf('c', { gpu: gpus(1) }));
  await world.run('p', sharing('c'));
  await expect
    .poll(() => eventMessages(world), patience)
    .toContain('waiting for binding conditions for device on node a');
  await expect.poll(async () => (await podOf(world, 'p')).status?.nominatedNodeName, patience).toBe('a');
  await setDevices(world, 'a', remote('second'));
  await report('first', 'Failed');
  await expect.poll(world.devices, patience).toEqual(['a/second']);
  expect((await podOf(world, 'p')).spec?.nodeName).toBeUndefined();
  await report('second', 'Attached');
  await expect.poll(world.places, patience).toEqual(['a']);
});

const gpuResource = 'example.com/gpu';
const requesting = (count: number, resource = gpuResource) => ({
  containers: [
    { name: 'c', image: 'i', resources: { requests: { [resource]: `${count}` }, limits: { [resource]: `${count}` } } },
  ],
});
const nameClass = (world: World) =>
  world.client.patch(resources.deviceClasses, { name: 'gpu' }, 'merge', {
    spec: { extendedResourceName: gpuResource },
  });

test("an extended resource is provided by a DeviceClass, or by a node's device plugin", async () => {
  const world = await setUp({ a: ['x', 'x', 'x'], b: [] });
  await world.run('p1', requesting(2));
  await expect.poll(world.places, patience).toEqual([expect.stringContaining(`2 Insufficient ${gpuResource}`)]);
  await nameClass(world);
  await expect.poll(world.places, patience).toEqual(['a']);
  expect((await podOf(world, 'p1')).status?.extendedResourceClaimStatus).toEqual({
    resourceClaimName: (await world.claims())[0]!.metadata?.name,
    requestMappings: [{ containerName: 'c', resourceName: gpuResource, requestName: 'container-0-request-0' }],
  });
  await world.run('p2', requesting(1, 'deviceclass.resource.kubernetes.io/gpu'));
  await expect.poll(world.places, patience).toEqual(['a', 'a']);
  await world.run('p3', requesting(1));
  await expect.poll(world.places, patience).toEqual(['a', 'a', noneLeft(2)]);
  await world.client.patch(
    resources.nodes,
    { name: 'b' },
    'merge',
    { status: { allocatable: { [gpuResource]: '1' } } },
    'status',
  );
  await expect.poll(world.places, patience).toEqual(['a', 'a', 'b']);
  expect(await world.devices()).toEqual(['a/gpu-0', 'a/gpu-1', 'a/gpu-2']);
  await world.client.patch(
    resources.pods,
    { namespace, name: 'p1' },
    'merge',
    { status: { phase: 'Succeeded' } },
    'status',
  );
  await expect.poll(world.devices, patience).toEqual(['a/gpu-2']);
});

test('a claim left by a failed binding does not block its pod from the only device, and counts once against the quota', async () => {
  let refusals = 1;
  const refusingOnce = replacing(
    'bind',
    (client): ApiClient['bind'] =>
      (pod, node) =>
        refusals-- > 0 ? Promise.reject(new ApiError('Forbidden', 'not yet')) : client.bind(pod, node),
  );
  const world = await setUp({ a: ['x'] }, refusingOnce);
  await nameClass(world);
  const quotas = { group: '', version: 'v1', resource: 'resourcequotas' };
  const [name, limited] = ['gpus', `requests.${gpuResource}`];
  await world.client.create<ResourceQuota>(quotas, {
    apiVersion: 'v1',
    kind: 'ResourceQuota',
    metadata: { namespace, name },
    spec: { hard: { [limited]: '1' } },
  });
  const used = async () => (await world.client.get<ResourceQuota>(quotas, { namespace, name })).status?.used?.[limited];
  await expect.poll(used, patience).toBe('0');
  await world.run('p', requesting(1));
  await expect.poll(world.places, patience).toEqual(['a']);
  expect(await world.claims()).toHaveLength(1);
  expect(await used()).toBe('1');
  await expect(world.client.create(resources.resourceClaims, claimOf('more', { gpu: gpus(1) }))).rejects.toThrow(
    'exceeded quota',
  );
});

test('with leader changes at random moments, each pod with an extended resource gets its own device', async () => {
  const prng = new Prng(41);
  const world = await setUp({ a: Array(6).fill('x'), b: Array(6).fill('x') });
  await nameClass(world);
  for (let step = 0; step < 12; step++) {
    await world.run(`p${step}`, requesting(1));
    for (let turn = prng.integer(0, 30); turn > 0; turn--) await new Promise(setImmediate);
    await world.lead();
  }
  await expect.poll(async () => (await world.places()).join(''), patience).toMatch(/^[ab]{12}$/);
  expect(new Set(await world.devices()).size).toBe(12);
  const named = (await world.client.list<Pod>(resources.pods)).items.map(
    ({ status }) => status?.extendedResourceClaimStatus?.resourceClaimName,
  );
  expect(named.sort()).toEqual((await world.claims()).map(({ metadata }) => metadata?.name).sort());
}, 180_000);

test('with leader changes at random moments, no device is allocated twice, no pod gets two claims, and no claim leaks', async () => {
  const prng = new Prng(17);
  const world = await setUp({ a: Array(8).fill('x'), b: Array(8).fill('x') });
  const isSound = async () => {
    const devices = await world.devices();
    expect(devices).toEqual([...new Set(devices)]);
    const owners = (await world.claims()).map(({ metadata }) => metadata?.ownerReferences?.[0]?.uid);
    expect(owners).toEqual([...new Set(owners)]);
  };
  const names: string[] = [];
  for (let step = 0; step < 60; step++) {
    if (names.length > 20 || (names.length > 0 && prng.chance(0.25)))
      await world.remove(names.splice(prng.integer(0, names.length - 1), 1)[0]!);
    else await world.run(names[names.push(`p${step}`) - 1]!, fromTemplate);
    for (let turn = prng.integer(0, 12); turn > 0; turn--) await new Promise(setImmediate);
    if (prng.chance(0.5)) await world.lead();
    await isSound();
  }
  const placed = async () => (await world.places()).filter((place) => place === 'a' || place === 'b').length;
  await expect.poll(placed, patience).toBe(16);
  await isSound();
  await Promise.all(names.map(world.remove));
  await expect.poll(world.claims, patience).toEqual([]);
}, 180_000);
