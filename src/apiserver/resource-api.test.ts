import { expect, test } from 'vitest';
import type { Deployment } from '../api/generated/types/apps-v1.ts';
import type { ConfigMap, Pod, Service } from '../api/generated/types/core-v1.ts';
import type { ApiError } from '../api/status.ts';
import { type KubernetesObject, resources } from '../api/types.ts';
import { Informer } from '../client/informer.ts';
import { silentLogger } from '../lib/logger.ts';
import { createLocalClient } from './local-client.ts';
import { decodeFresh } from './object-record.ts';
import { admin, configMap, createTestApi, namespace, nodeUser, pod } from './testing/test-api.ts';

const key = { namespace: 'default', name: 'a' };

async function failure(promise: Promise<unknown>): Promise<ApiError> {
  try {
    await promise;
  } catch (error) {
    return error as ApiError;
  }
  throw new Error('nothing was thrown');
}

function deployment(name: string, replicas: number) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'main', image: 'busybox' }] } };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'default' },
    spec: { replicas, selector: { matchLabels: labels }, template },
  };
}

test('create sets uid, creationTimestamp and resourceVersion, and get returns the same object', async () => {
  const { client } = await createTestApi();
  const created = await client.create<ConfigMap>(resources.configMaps, configMap('a', { k: 'v' }));
  expect(created.metadata?.uid).toMatch(/^[0-9a-f-]{36}$/);
  expect(created.metadata?.creationTimestamp).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/);
  expect(await client.get(resources.configMaps, key)).toEqual(created);
});

test("creating an existing object is AlreadyExists, with Kubernetes' message", async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap('a'));
  const error = await failure(client.create(resources.configMaps, configMap('a')));
  expect(error).toMatchObject({ code: 409, reason: 'AlreadyExists', message: 'configmaps "a" already exists' });
});

test('drops the namespace from a cluster-scoped object', async () => {
  const { api } = await createTestApi();
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', namespace: 'default' } };
  const created = decodeFresh(await api.create({ user: admin }, { resource: resources.nodes }, { object: node }));
  expect(created.metadata).not.toHaveProperty('namespace');
  const object = { ...node, metadata: { ...node.metadata, labels: { a: 'b' } } };
  const updated = decodeFresh(await api.update({ user: admin }, { resource: resources.nodes, name: 'n' }, { object }));
  expect(updated.metadata).toMatchObject({ labels: { a: 'b' } });
  expect(updated.metadata).not.toHaveProperty('namespace');
});

test("a master's writes use the field manager of the equivalent Kubernetes component", async () => {
  const { clientFor } = await createTestApi();
  const managers = {
    'deployment-controller': 'kube-controller-manager',
    'custom-resource-definitions-controller': 'kube-apiserver',
  };
  for (const [account, manager] of Object.entries(managers)) {
    const client = clientFor({ name: `system:serviceaccount:kube-system:${account}`, groups: admin.groups });
    const created = await client.create<ConfigMap>(resources.configMaps, configMap(account, { k: 'v' }));
    expect(created.metadata?.managedFields).toMatchObject([{ manager }]);
  }
});

test('create is NotFound in a missing namespace, and Forbidden with a cause in a terminating one', async () => {
  const { client } = await createTestApi();
  const inside = { ...configMap('a'), metadata: { name: 'a', namespace: 'b' } };
  expect(await failure(client.create(resources.configMaps, inside))).toMatchObject({
    code: 404,
    message: 'namespaces "b" not found',
  });
  await client.create(resources.namespaces, { ...namespace('b'), metadata: { name: 'b', finalizers: ['x/y'] } });
  await client.delete(resources.namespaces, { name: 'b' });
  const refused = await failure(client.create(resources.configMaps, inside));
  expect(refused).toMatchObject({ code: 403, details: { causes: [{ reason: 'NamespaceTerminating' }] } });
});

test('generateName produces distinct names', async () => {
  const { client } = await createTestApi();
  const wanted = { ...configMap(''), metadata: { generateName: 'web-', namespace: 'default' } };
  const made = await Promise.all(
    Array.from({ length: 20 }, () => client.create<ConfigMap>(resources.configMaps, wanted)),
  );
  const names = new Set(made.map((one) => one.metadata?.name));
  expect(names.size).toBe(20);
  for (const name of names) expect(name).toMatch(/^web-[a-z0-9]{5}$/);
});

test('generateName tries another name when the first is taken', async () => {
  let calls = 0;
  // The first two objects draw the same suffix.
  const { client } = await createTestApi({ random: () => (calls++ < 10 ? 0 : 0.5) });
  const wanted = { ...configMap(''), metadata: { generateName: 'web-', namespace: 'default' } };
  await client.create(resources.configMaps, wanted);
  const second = await client.create<ConfigMap>(resources.configMaps, wanted);
  expect(second.metadata?.name).not.toBe('web-bbbbb');
});

test('an update with a stale resourceVersion is a Conflict, and one without a resourceVersion succeeds', async () => {
  const { client } = await createTestApi();
  const first = await client.create<Deployment>(resources.deployments, deployment('a', 1));
  await client.update(resources.deployments, { ...first, metadata: { ...first.metadata, labels: { x: '1' } } });
  const error = await failure(client.update(resources.deployments, first));
  expect(error).toMatchObject({
    code: 409,
    reason: 'Conflict',
    message:
      'Operation cannot be fulfilled on deployments.apps "a": the object has been modified; please apply your changes to the latest version and try again',
  });
  const { resourceVersion: _, ...metadata } = first.metadata ?? {};
  await client.update(resources.deployments, { ...first, metadata: { ...metadata, labels: { x: '2' } } });
  expect((await client.get<Deployment>(resources.deployments, key)).metadata?.labels).toEqual({ x: '2' });
});

test('concurrent patches all take effect', async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap('a'));
  await Promise.all(
    Array.from({ length: 12 }, (_, i) =>
      client.patch(resources.configMaps, key, 'merge', { data: { [`k${i}`]: 'v' } }),
    ),
  );
  expect(Object.keys((await client.get<ConfigMap>(resources.configMaps, key)).data ?? {})).toHaveLength(12);
});

test('a patch that changes nothing writes nothing', async () => {
  const { client, store } = await createTestApi();
  const created = await client.create<ConfigMap>(resources.configMaps, configMap('a', { k: 'v' }));
  const before = store.revision;
  const patched = await client.patch<ConfigMap>(resources.configMaps, key, 'merge', { data: { k: 'v' } });
  expect(store.revision).toBe(before);
  expect(patched.metadata?.resourceVersion).toBe(created.metadata?.resourceVersion);
});

test('an update cannot change creationTimestamp, and an update with a wrong uid is a Conflict', async () => {
  const { client } = await createTestApi();
  const created = await client.create<ConfigMap>(resources.configMaps, configMap('a'));
  const metadata = { name: 'a', namespace: 'default', creationTimestamp: '2001-01-01T00:00:00Z' };
  const updated = await client.update<ConfigMap>(resources.configMaps, { ...configMap('a'), metadata });
  expect(updated.metadata?.creationTimestamp).toBe(created.metadata?.creationTimestamp);
  const wrong = { ...configMap('a'), metadata: { ...metadata, uid: 'other' } };
  expect((await failure(client.update(resources.configMaps, wrong))).reason).toBe('Conflict');
});

test('delete marks an object with finalizers, and removing the last finalizer deletes it', async () => {
  const { client } = await createTestApi();
  const held = { ...configMap('a'), metadata: { name: 'a', namespace: 'default', finalizers: ['example.com/x'] } };
  const created = await client.create<ConfigMap>(resources.configMaps, held);
  await client.delete(resources.configMaps, key);
  const marked = await client.get<ConfigMap>(resources.configMaps, key);
  expect(marked.metadata?.deletionTimestamp).toBeDefined();
  expect(marked.metadata?.uid).toBe(created.metadata?.uid);
  await client.patch(resources.configMaps, key, 'merge', { metadata: { finalizers: null } });
  expect((await failure(client.get(resources.configMaps, key))).message).toBe('configmaps "a" not found');
});

test("a Service's finalizers can be added and removed through its status, as cloud controllers do", async () => {
  const { client } = await createTestApi();
  const name = { namespace: 'default', name: 'web' };
  const service = { apiVersion: 'v1', kind: 'Service', metadata: name, spec: { ports: [{ port: 80 }] } };
  await client.create(resources.services, service as never);
  const setFinalizers = (finalizers: string[] | null) =>
    client.patch<Service>(resources.services, name, 'merge', { metadata: { finalizers } }, 'status');
  const held = await setFinalizers(['service.kubernetes.io/load-balancer-cleanup']);
  expect(held.metadata?.finalizers).toEqual(['service.kubernetes.io/load-balancer-cleanup']);
  const changed = await client.patch<Service>(
    resources.services,
    name,
    'merge',
    { status: { loadBalancer: {} } },
    'status',
  );
  expect(changed.metadata?.finalizers).toEqual(held.metadata?.finalizers);
  await client.delete(resources.services, name);
  expect((await client.get<Service>(resources.services, name)).metadata?.deletionTimestamp).toBeDefined();
  await setFinalizers(null);
  expect((await failure(client.get(resources.services, name))).message).toBe('services "web" not found');
});

test('the Foreground and Orphan propagation policies add finalizers for the garbage collector', async () => {
  const { client } = await createTestApi();
  for (const [policy, finalizer] of [
    ['Foreground', 'foregroundDeletion'],
    ['Orphan', 'orphan'],
  ] as const) {
    await client.create(resources.configMaps, configMap(policy.toLowerCase()));
    const name = { namespace: 'default', name: policy.toLowerCase() };
    await client.delete(resources.configMaps, name, { propagationPolicy: policy });
    const marked = await client.get<ConfigMap>(resources.configMaps, name);
    expect(marked.metadata).toMatchObject({ finalizers: [finalizer], deletionGracePeriodSeconds: 0 });
  }
});

test('a delete with a wrong uid precondition is a Conflict and keeps the object', async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap('a'));
  const error = await failure(client.delete(resources.configMaps, key, { preconditions: { uid: 'other' } }));
  expect(error.reason).toBe('Conflict');
  await client.get(resources.configMaps, key);
});

test('the pages of a list come from one revision, even if objects change between requests', async () => {
  const { api, client } = await createTestApi();
  for (const name of ['a', 'b', 'c', 'd', 'e']) await client.create(resources.configMaps, configMap(name));
  const target = { resource: resources.configMaps, namespace: 'default' };
  const context = { user: admin };
  const first = await api.list(context, target, { limit: 2 });
  expect(first).toMatchObject({ remainingItemCount: 3 });
  await client.create(resources.configMaps, configMap('bb'));
  await client.delete(resources.configMaps, { namespace: 'default', name: 'e' });
  const second = await api.list(context, target, { limit: 2, continue: first.continue });
  const third = await api.list(context, target, { limit: 2, continue: second.continue });
  expect([first, second, third].map((page) => page.items.length)).toEqual([2, 2, 1]);
  expect(third.continue).toBeUndefined();
  expect(third.revision).toBe(first.revision);
});

test('an in-process client gets every page, whether or not the last one is full', async () => {
  const { client } = await createTestApi();
  for (const name of ['a', 'b', 'c', 'd']) await client.create(resources.configMaps, configMap(name));
  for (const limit of [1, 2, 3, 4, 5]) {
    const pages: string[] = [];
    let next: string | undefined;
    do {
      const page = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default', limit, continue: next });
      pages.push(page.items.map(({ metadata }) => metadata!.name!).join(''));
      next = page.continue;
    } while (next);
    expect(pages.join('')).toBe('abcd');
    expect(pages).toHaveLength(Math.ceil(4 / limit));
  }
});

test('an expired continue token fails with a 410 whose new token continues the list at the latest revision', async () => {
  const { api, client, store } = await createTestApi();
  for (const name of ['a', 'b', 'c']) await client.create(resources.configMaps, configMap(name));
  const target = { resource: resources.configMaps, namespace: 'default' };
  const context = { user: admin };
  const first = await api.list(context, target, { limit: 1 });
  await client.create(resources.configMaps, configMap('d'));
  await store.compact(store.revision);
  const error = await failure(api.list(context, target, { limit: 1, continue: first.continue }));
  expect(error).toMatchObject({ code: 410, reason: 'Expired' });
  const rest = await api.list(context, target, { continue: error.metadata.continue });
  expect(rest.items).toHaveLength(3);
});

test('a list is not older than its resourceVersion, matches it with Exact, and rejects malformed values and forbidden combinations', async () => {
  const { api, client, store } = await createTestApi();
  await client.create(resources.configMaps, configMap('a'));
  const before = String(store.revision);
  await client.create(resources.configMaps, configMap('b'));
  const list = (request: object) => api.list({ user: admin }, { resource: resources.configMaps }, request);
  expect((await list({ resourceVersion: before })).items).toHaveLength(2);
  expect((await list({ resourceVersion: '0' })).items).toHaveLength(2);
  expect((await list({ resourceVersion: before, resourceVersionMatch: 'Exact' })).items).toHaveLength(1);
  expect((await failure(list({ resourceVersionMatch: 'Exact' }))).code).toBe(422);
  expect((await failure(list({ resourceVersion: '0', resourceVersionMatch: 'Exact' }))).code).toBe(422);
  expect((await failure(list({ resourceVersion: 'x' }))).code).toBe(400);
  expect((await failure(list({ continue: 'garbage' }))).code).toBe(400);
});

test('lists filter by label and by field, and reject an unknown field selector', async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap('a', {}, { app: 'x' }));
  await client.create(resources.configMaps, configMap('b', {}, { app: 'y' }));
  await client.create(resources.pods, pod('p1', 'n1'));
  await client.create(resources.pods, pod('p2', 'n2'));
  const byLabel = await client.list<ConfigMap>(resources.configMaps, { labelSelector: 'app in (x)' });
  expect(byLabel.items.map((one) => one.metadata?.name)).toEqual(['a']);
  const byField = await client.list<Pod>(resources.pods, { fieldSelector: 'spec.nodeName=n2' });
  expect(byField.items.map((one) => one.metadata?.name)).toEqual(['p2']);
  const byName = await client.list<Pod>(resources.pods, { namespace: 'default', fieldSelector: 'metadata.name=p1' });
  expect(byName.items).toHaveLength(1);
  const error = await failure(client.list(resources.pods, { fieldSelector: 'spec.nope=1' }));
  expect(error.message).toBe('field label not supported: spec.nope');
});

test('a dry-run create, update or delete writes nothing, and a dry-run create of an existing object gets a 409', async () => {
  const { api, client, store } = await createTestApi();
  const target = { resource: resources.configMaps, namespace: 'default' };
  const context = { user: admin };
  const before = store.revision;
  await api.create(context, target, { object: configMap('a') }, { dryRun: true });
  // The object with a resourceVersion, as `kubectl get -o yaml` prints it.
  const printed = { ...configMap('a'), metadata: { ...configMap('a').metadata, resourceVersion: '5' } };
  await api.create(context, target, { object: structuredClone(printed) }, { dryRun: true });
  expect((await failure(api.create(context, target, { object: printed }))).message).toContain(
    'resourceVersion should not',
  );
  expect(store.revision).toBe(before);
  await client.create(resources.configMaps, configMap('a'));
  const after = store.revision;
  expect((await failure(api.create(context, target, { object: configMap('a') }, { dryRun: true }))).code).toBe(409);
  await api.delete(context, { ...target, name: 'a' }, { dryRun: true });
  await api.update(context, { ...target, name: 'a' }, { object: configMap('a', { k: 'v' }) }, { dryRun: true });
  expect(store.revision).toBe(after);
});

test('scale reads and writes the replicas of a deployment', async () => {
  const { api, client } = await createTestApi();
  await client.create(resources.deployments, deployment('a', 1));
  const target = { resource: resources.deployments, subresource: 'scale', ...key };
  const scale = await api.getScale({ user: admin }, target);
  expect(scale).toMatchObject({ spec: { replicas: 1 }, status: { selector: 'app=a' } });
  await client.patch(resources.deployments, key, 'merge', { spec: { replicas: 5 } }, 'scale');
  expect((await client.get<Deployment>(resources.deployments, key)).spec?.replicas).toBe(5);
  // The `kind` in a scale patch is ignored, because Ansible's k8s_scale sends the parent's kind instead of Scale.
  await client.patch(resources.deployments, key, 'strategic', { kind: 'Deployment', spec: { replicas: 6 } }, 'scale');
  expect((await client.get<Deployment>(resources.deployments, key)).spec?.replicas).toBe(6);
  const negative = { ...scale, spec: { replicas: -1 }, metadata: { name: 'a', namespace: 'default' } };
  expect((await failure(client.update(resources.deployments, negative as never, 'scale'))).code).toBe(422);
});

test('binding assigns a pod to a node, and a second binding is a Conflict', async () => {
  const { client } = await createTestApi();
  await client.create(resources.pods, pod('a'));
  await client.bind(key, 'n1');
  const bound = await client.get<Pod>(resources.pods, key);
  expect(bound.spec?.nodeName).toBe('n1');
  expect(bound.status?.conditions).toMatchObject([{ type: 'PodScheduled', status: 'True' }]);
  expect(await failure(client.bind(key, 'n2'))).toMatchObject({
    code: 409,
    message: 'Operation cannot be fulfilled on pods/binding "a": pod a is already assigned to node "n1"',
  });
});

test('nominatedNodeName is cleared on binding and cannot be set afterwards', async () => {
  const { client } = await createTestApi();
  await client.create(resources.pods, pod('a'));
  const nominate = (nominatedNodeName: string) =>
    client.patch<Pod>(resources.pods, key, 'merge', { status: { nominatedNodeName } }, 'status');
  expect((await nominate('n1')).status?.nominatedNodeName).toBe('n1');
  await client.bind(key, 'n1');
  expect((await client.get<Pod>(resources.pods, key)).status).not.toHaveProperty('nominatedNodeName');
  expect((await failure(nominate('n2'))).message).toMatch(/nominatedNodeName: Forbidden: .* already bound/);
});

test('eviction deletes the pod with the grace period from its deleteOptions', async () => {
  const { api, client } = await createTestApi();
  await client.create(resources.pods, pod('a', 'n1'));
  const eviction = {
    apiVersion: 'policy/v1',
    kind: 'Eviction',
    metadata: { name: 'a', namespace: 'default' },
    deleteOptions: { gracePeriodSeconds: 7 },
  };
  const target = { resource: resources.pods, subresource: 'eviction', ...key };
  await api.evict({ user: admin }, target, { object: eviction });
  expect((await client.get<Pod>(resources.pods, key)).metadata?.deletionGracePeriodSeconds).toBe(7);
});

test('eviction checks and charges the disruption budget, and records the reason on the pod', async () => {
  const { client } = await createTestApi();
  const labels = { app: 'a' };
  const running = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
  for (const name of ['a', 'b']) {
    const created = pod(name, 'n1');
    await client.create(resources.pods, { ...created, metadata: { ...created.metadata, labels } });
    await client.patch(resources.pods, { namespace: 'default', name }, 'merge', { status: running }, 'status');
  }
  const budgets = { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets' };
  const budget = { namespace: 'default', name: 'b' };
  await client.create(budgets, {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: budget,
    spec: { minAvailable: 1, selector: { matchLabels: labels } },
  });
  const evict = (name: string) => client.evict({ namespace: 'default', name });
  expect((await failure(evict('a'))).code).toBe(429);
  const allowed = {
    observedGeneration: 1,
    disruptionsAllowed: 1,
    currentHealthy: 2,
    desiredHealthy: 1,
    expectedPods: 2,
  };
  await client.patch(budgets, budget, 'merge', { status: allowed }, 'status');
  await evict('a');
  expect((await client.get<Pod>(resources.pods, key)).status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'DisruptionTarget', status: 'True', reason: 'EvictionByEvictionAPI' }),
  );
  const { status } = (await client.get(budgets, budget)) as { status?: object };
  expect(status).toMatchObject({ disruptionsAllowed: 0, disruptedPods: { a: expect.any(String) } });
  expect((await failure(evict('b'))).code).toBe(429);
});

test('a namespace that contains a slash is rejected with a 400', async () => {
  const { client } = await createTestApi();
  await client.create(resources.configMaps, configMap('a'));
  const error = await failure(client.get(resources.configMaps, { namespace: 'default/a', name: '' }));
  expect(error.code).toBe(400);
  expect((await failure(client.list(resources.configMaps, { namespace: 'default/' }))).code).toBe(400);
});

test('ephemeral containers can be added through their subresource, but not changed', async () => {
  const { client } = await createTestApi();
  await client.create(resources.pods, pod('a', 'n1'));
  const add = (name: string, image: string) =>
    client.patch<Pod>(
      resources.pods,
      key,
      'strategic',
      { spec: { ephemeralContainers: [{ name, image }] } },
      'ephemeralcontainers',
    );
  const changed = await add('debug', 'busybox');
  expect(changed.spec?.ephemeralContainers).toMatchObject([{ name: 'debug', image: 'busybox' }]);
  expect((await failure(add('debug', 'other'))).code).toBe(422);
  // A client may send the fields in a different order.
  const [container] = changed.spec?.ephemeralContainers ?? [];
  const reordered = Object.fromEntries(Object.entries(container ?? {}).reverse());
  const spec = { ...changed.spec, ephemeralContainers: [reordered] } as unknown as Pod['spec'];
  await client.update<Pod>(resources.pods, { ...changed, spec }, 'ephemeralcontainers');
});

test('the resize subresource changes only CPU and memory resources', async () => {
  const { client } = await createTestApi();
  const amounts = (cpu: string) => ({ requests: { cpu, memory: '1Mi' }, limits: { cpu, memory: '1Mi' } });
  const containers = [{ name: 'app', image: 'app:1', resources: amounts('1') }];
  const status = { allocatable: { cpu: '4', memory: '1Gi' } };
  await client.create<KubernetesObject>(resources.nodes, { metadata: { name: 'n1' }, status });
  await client.create(resources.pods, { ...pod('a'), spec: { nodeName: 'n1', containers } });
  const resize = (list: object[]) =>
    client.patch<Pod>(resources.pods, key, 'strategic', { spec: { containers: list } }, 'resize');
  const changed = await resize([{ name: 'app', image: 'other', resources: amounts('2') }]);
  expect(changed.spec?.containers).toMatchObject([{ name: 'app', image: 'app:1', resources: amounts('2') }]);
  expect(changed.metadata?.generation).toBe(2);
  const message = async (list: object[]) => (await failure(resize(list))).message;
  expect(await message([{ name: 'app', resources: { limits: { cpu: '3' } } }])).toContain('QOS Class may not change');
  expect(await message([{ name: 'app', resources: { limits: { cpu: null } } }])).toContain('limits cannot be removed');
  expect(
    await message([
      { name: 'app', resources: { limits: { 'example.com/x': '1' }, requests: { 'example.com/x': '1' } } },
    ]),
  ).toContain('only cpu and memory resources are mutable');
  expect(await message([{ name: 'more', image: 'x:1' }])).toContain('may not be added or removed');
  const plain = structuredClone(await client.get<Pod>(resources.pods, key));
  plain.spec!.containers[0]!.resources = amounts('3');
  expect((await failure(client.update(resources.pods, plain))).code).toBe(422);
});

test('rejects a write that is fenced to an earlier term', async () => {
  const { api, client, proposer } = await createTestApi();
  const leader = createLocalClient(api, { user: admin, fenceTerm: 1 });
  await leader.create(resources.configMaps, configMap('a'));
  proposer.setTerm(2);
  await expect(leader.create(resources.configMaps, configMap('b'))).rejects.toThrow(/term/);
  expect((await client.list(resources.configMaps)).items).toHaveLength(1);
});

test("an informer reuses another informer's current objects, and reads the rest from the store", async () => {
  const { client } = await createTestApi();
  const stop = new AbortController();
  const follow = (known?: () => readonly ConfigMap[]) => {
    const options = { client, resource: resources.configMaps, logger: silentLogger, known };
    const informer = new Informer<ConfigMap>(options);
    void informer.run(stop.signal);
    return informer;
  };
  for (const name of ['same', 'changed', 'gone']) await client.create(resources.configMaps, configMap(name));
  const first = follow();
  await first.synced;
  const known = first.list();
  await client.patch(resources.configMaps, { ...key, name: 'changed' }, 'merge', { data: { a: 'b' } });
  await client.delete(resources.configMaps, { ...key, name: 'gone' });
  const second = follow(() => known);
  await second.synced;
  expect(second.list().map(({ metadata, data }) => [metadata?.name, data])).toEqual([
    ['changed', { a: 'b' }],
    ['same', undefined],
  ]);
  expect(second.get('default/same')).toBe(known.find(({ metadata }) => metadata?.name === 'same'));
  stop.abort();
});

test('deletecollection deletes only the objects that match the selector', async () => {
  const { client } = await createTestApi();
  for (const name of ['a', 'b']) await client.create(resources.configMaps, configMap(name, {}, { app: 'x' }));
  await client.create(resources.configMaps, configMap('c'));
  await client.deleteCollection(resources.configMaps, { namespace: 'default', labelSelector: 'app=x' });
  const left = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
  expect(left.items.map((one) => one.metadata?.name)).toEqual(['c']);
});

test("an unauthorized request is Forbidden, with Kubernetes' message", async () => {
  const { api } = await createTestApi();
  const client = createLocalClient(api, { user: { name: 'eve', groups: ['system:authenticated'] } });
  expect(await failure(client.list(resources.pods, { namespace: 'default' }))).toMatchObject({
    code: 403,
    message: 'pods is forbidden: User "eve" cannot list resource "pods" in API group "" in the namespace "default"',
  });
});

test('a node may write only its own objects', async () => {
  const { api, client } = await createTestApi();
  await client.create(resources.namespaces, namespace('kube-node-lease'));
  await client.create(resources.pods, pod('mine', 'n1'));
  await client.create(resources.pods, pod('other', 'n2'));
  const agent = createLocalClient(api, { user: nodeUser('n1') });
  const status = { status: { phase: 'Running' } };
  const named = (name: string) => ({ namespace: 'default', name });
  await agent.patch(resources.pods, named('mine'), 'merge', status, 'status');
  expect((await failure(agent.patch(resources.pods, named('other'), 'merge', status, 'status'))).code).toBe(403);
  expect((await failure(agent.delete(resources.pods, named('other')))).code).toBe(403);
  expect((await failure(agent.patch(resources.pods, named('mine'), 'merge', { spec: {} }))).code).toBe(403);
  expect((await failure(agent.create(resources.pods, pod('new', 'n1')))).code).toBe(403);
  expect((await failure(agent.list(resources.pods))).code).toBe(403);
  expect((await agent.list(resources.pods, { fieldSelector: 'spec.nodeName=n1' })).items).toHaveLength(1);

  const node = (name: string, labels?: Record<string, string>) => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels },
  });
  await agent.create(resources.nodes, node('n1', { 'kubernetes.io/hostname': 'n1' }));
  expect((await failure(agent.create(resources.nodes, node('n2')))).code).toBe(403);
  const role = { metadata: { labels: { 'node-role.kubernetes.io/control-plane': '' } } };
  expect((await failure(agent.patch(resources.nodes, { name: 'n1' }, 'merge', role))).message).toContain('labels');

  const lease = (name: string) => ({
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: { name, namespace: 'kube-node-lease' },
  });
  await agent.create(resources.leases, lease('n1'));
  expect((await failure(agent.create(resources.leases, lease('n2')))).code).toBe(403);
});

test('a node reads only the secrets that its pods use', async () => {
  const { api, client } = await createTestApi();
  const secret = (name: string) => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name, namespace: 'default' } });
  await client.create(resources.secrets, secret('used'));
  await client.create(resources.secrets, secret('unused'));
  const user = pod('p', 'n1');
  (user as Pod).spec!.volumes = [{ name: 'v', secret: { secretName: 'used' } }];
  await client.create(resources.pods, user);
  const agent = createLocalClient(api, { user: nodeUser('n1') });
  await agent.get(resources.secrets, { namespace: 'default', name: 'used' });
  expect((await failure(agent.get(resources.secrets, { namespace: 'default', name: 'unused' }))).code).toBe(403);
  const stranger = createLocalClient(api, { user: nodeUser('n2') });
  expect((await failure(stranger.get(resources.secrets, { namespace: 'default', name: 'used' }))).code).toBe(403);
});

test("an update that replaces a pod's tolerations keeps the default ones", async () => {
  const { client } = await createTestApi();
  const created = await client.create<Pod>(resources.pods, pod('a'));
  const own = [{ key: 'x', operator: 'Exists', effect: 'NoSchedule' }];
  const updated = await client.update<Pod>(resources.pods, {
    ...created,
    spec: { ...created.spec!, tolerations: own },
  } as Pod);
  expect(updated.spec?.tolerations).toEqual([...own, ...created.spec!.tolerations!]);
  expect(updated.metadata?.generation).toBe(2);
});

test('a binding cannot give a pod an invalid node name or label', async () => {
  const { api, client } = await createTestApi();
  await client.create(resources.pods, pod('a'));
  await expect(client.bind(key, 'No Node')).rejects.toThrow('target.name: Invalid value');
  const object = { metadata: { labels: { 'no key': '' } }, target: { name: 'n1' } };
  const target = { resource: resources.pods, subresource: 'binding', ...key };
  await expect(api.bind({ user: admin }, target, { object })).rejects.toThrow('metadata.labels: Invalid value');
});
