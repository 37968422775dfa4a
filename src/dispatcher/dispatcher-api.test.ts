/**
 * The dispatcher over the real API and the real store: authorization, admission, conflicts and deletion are as in
 * production.
 */
import { Server, status } from '@grpc/grpc-js';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import type { Lease } from '../api/generated/types/coordination-v1.ts';
import type { Event, Node, Pod } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { createTestApi, namespace, pod } from '../apiserver/testing/test-api.ts';
import type { UserInfo } from '../apiserver/types.ts';
import { StatusUpdate_Kind as Kind } from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { serverCredentials, type TlsFiles } from '../lib/grpc/service.ts';
import { silentLogger } from '../lib/logger.ts';
import { createDispatcher } from './index.ts';
import { TestAgent } from './testing/test-agent.ts';
import { createTestPki, type TestPki } from './testing/test-pki.ts';

type Api = Awaited<ReturnType<typeof createTestApi>>;

let pki: TestPki;
let masterTls: TlsFiles;
let nodeTls: TlsFiles;
let api: Api;
/** Names of the objects that nodes updated. */
let updates: string[];
const cleanups: (() => void)[] = [];

beforeAll(async () => {
  pki = await createTestPki();
  masterTls = await pki.issue('trimast:master:m1', ['trimast:masters', 'system:masters']);
  nodeTls = await pki.issue('system:node:n1', ['system:nodes']);
});
afterAll(() => pki.remove());
beforeEach(async () => {
  api = await createTestApi();
  updates = [];
  await api.client.create(resources.namespaces, namespace('kube-node-lease'));
});
afterEach(() => {
  for (const cleanup of cleanups.splice(0).reverse()) cleanup();
});

async function master(): Promise<string> {
  const { client } = api;
  const clientFor = (user: UserInfo) => {
    const own = api.clientFor(user);
    const update: typeof own.update = (resource, object, subresource) => {
      updates.push(object.metadata?.name ?? '');
      return own.update(resource, object, subresource);
    };
    return new Proxy(own, {
      get: (target, name) => (name === 'update' ? update : Reflect.get(target, name).bind(target)),
    });
  };
  const dispatcher = createDispatcher({
    issueToken: async ({ name }, { serviceAccount }) => ({
      token: `${name} for ${serviceAccount}`,
      expiresAtMs: 1_000,
    }),
    masterName: 'm1',
    systemClient: client,
    find: api.find,
    clientFor,
    logger: silentLogger,
  });
  const server = new Server();
  dispatcher.addTo(server);
  const port = await new Promise<number>((resolve, reject) =>
    server.bindAsync('127.0.0.1:0', serverCredentials(masterTls), (error, bound) =>
      error ? reject(error) : resolve(bound),
    ),
  );
  cleanups.push(() => {
    dispatcher.close();
    server.forceShutdown();
  });
  return `127.0.0.1:${port}`;
}

async function session(address: string, resumeRevision = 0, more: Node['status'] = {}): Promise<TestAgent> {
  const agent = new TestAgent(address, nodeTls);
  cleanups.push(() => agent.close());
  const node: Node = {
    metadata: { name: 'n1', labels: { 'kubernetes.io/hostname': 'n1' } },
    status: {
      addresses: [{ type: 'InternalIP', address: '10.0.0.1' }],
      capacity: { cpu: '2', memory: '1Gi', pods: '110' },
      conditions: [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }],
      nodeInfo: {
        architecture: 'amd64',
        bootID: '',
        containerRuntimeVersion: 'containerd://1',
        kernelVersion: '6',
        kubeProxyVersion: '',
        kubeletVersion: 'v1',
        machineID: 'm',
        operatingSystem: 'linux',
        osImage: 'Debian',
        systemUUID: 's',
      },
      ...more,
    },
  };
  return agent.hello({ node, resumeRevision }).synced();
}

const key = { namespace: 'default', name: 'a' };
const current = () => api.client.get<Pod>(resources.pods, key);

async function bound(agent: TestAgent): Promise<Pod> {
  await api.client.create(resources.pods, pod('a'));
  await api.client.bind(key, 'n1');
  await agent.until(() => agent.objects.has('pods/default/a'));
  return agent.objects.get('pods/default/a') as Pod;
}

it('a node registers, gets a pod, reports it running, and removes it when it was deleted and has stopped', async () => {
  const agent = await session(await master());
  const node = await api.client.get<Node>(resources.nodes, { name: 'n1' });
  expect(node.status).toMatchObject({ capacity: { cpu: '2' }, conditions: [{ type: 'Ready', status: 'True' }] });

  const { metadata } = await bound(agent);
  expect(metadata!.resourceVersion).toBe((await current()).metadata!.resourceVersion);
  const update = { ...key, uid: metadata!.uid! };
  const running = { phase: 'Running', podIP: '10.1.0.5', podIPs: [{ ip: '10.1.0.5' }] };
  expect((await agent.report({ kind: Kind.POD_STATUS, ...update, object: running })).refusals).toEqual([]);
  expect((await current()).status).toMatchObject({ phase: 'Running', podIP: '10.1.0.5' });

  await api.client.delete(resources.pods, key);
  await agent.until(() => agent.objects.get('pods/default/a')?.metadata?.deletionTimestamp !== undefined);
  expect((await agent.report({ kind: Kind.POD_GONE, ...update })).refusals).toEqual([]);
  await agent.until(() => !agent.objects.has('pods/default/a'));
  await expect(current()).rejects.toSatisfy((error) => isReason(error, 'NotFound'));
});

it('a repeated identical status is not written again', async () => {
  const address = await master();
  const agent = await session(address);
  const { metadata } = await bound(agent);
  const time = '2026-01-01T00:00:00Z';
  const condition = { lastProbeTime: null, lastTransitionTime: time, observedGeneration: 1 };
  const object = {
    observedGeneration: 1,
    phase: 'Running',
    conditions: [
      { ...condition, type: 'Ready', status: 'True' },
      { ...condition, type: 'ContainersReady', status: 'True' },
    ],
    hostIP: '10.0.0.1',
    hostIPs: [{ ip: '10.0.0.1' }],
    podIP: '10.1.0.5',
    podIPs: [{ ip: '10.1.0.5' }],
    startTime: time,
    containerStatuses: [
      {
        name: 'main',
        state: { running: { startedAt: time } },
        lastState: {},
        ready: true,
        restartCount: 0,
        image: 'i',
        imageID: 'sha256:1',
        containerID: 'containerd://1',
        started: true,
      },
    ],
    qosClass: 'BestEffort',
  };
  const update = { ...key, uid: metadata!.uid!, kind: Kind.POD_STATUS, object };
  expect((await agent.report(update)).refusals).toEqual([]);
  await agent.until(() => (agent.objects.get('pods/default/a') as Pod).status?.phase === 'Running');
  expect(updates).toContain('a');
  updates.length = 0;
  const next = await session(address);
  expect((await next.report(update)).refusals).toEqual([]);
  expect(updates).not.toContain('a');
});

it('statuses are acknowledged only after the Raft log has accepted them', async () => {
  const agent = await session(await master());
  const { metadata } = await bound(agent);
  api.proposer.setFailure('no-leader');
  const update = { ...key, uid: metadata!.uid!, kind: Kind.POD_STATUS, object: { phase: 'Running' } };
  const report = agent.report(update);
  await vi.waitFor(() => expect(api.proposer.failedCalls).toBeGreaterThan(1), { interval: 5, timeout: 60_000 });
  expect(agent.acks).toEqual([]);
  api.proposer.setFailure(undefined);
  expect((await report).refusals).toEqual([]);
  expect((await current()).status!.phase).toBe('Running');
});

it('events and the Lease are written, and a second session with an unchanged status does not rewrite the Node', async () => {
  const address = await master();
  const first = await session(address);
  const event = {
    metadata: { name: 'e', namespace: 'default' },
    involvedObject: { kind: 'Pod', namespace: 'default', name: 'a' },
    reason: 'Pulled',
    message: 'm',
    type: 'Normal',
    source: { component: 'agent', host: 'n1' },
  };
  expect((await first.report({ kind: Kind.EVENT, object: event })).refusals).toEqual([]);
  expect((await first.report({ kind: Kind.EVENT, object: { ...event, count: 2 } })).refusals).toEqual([]);
  expect((await api.client.get<Event>(resources.events, { namespace: 'default', name: 'e' })).count).toBe(2);
  const leaseKey = { namespace: 'kube-node-lease', name: 'n1' };
  const lease = await vi.waitFor(() => api.client.get<Lease>(resources.leases, leaseKey), {
    interval: 5,
    timeout: 60_000,
  });
  expect(lease.spec!.holderIdentity).toBe('n1');
  const before = await api.client.get<Node>(resources.nodes, { name: 'n1' });
  await session(address);
  const after = await api.client.get<Node>(resources.nodes, { name: 'n1' });
  expect(after.metadata!.resourceVersion).toBe(before.metadata!.resourceVersion);
});

it('a node can create its own mirror pod, which its Node owns, but no regular pod and no pod for another node', async () => {
  const agent = await session(await master());
  const node = await api.client.get<Node>(resources.nodes, { name: 'n1' });
  const annotations = { 'kubernetes.io/config.mirror': 'hash', 'kubernetes.io/config.source': 'file' };
  const spec = { ...(pod('a') as Pod).spec, nodeName: 'n1' };
  const mirror = { apiVersion: 'v1', kind: 'Pod', metadata: { ...key, uid: 'hash', annotations }, spec };
  const update = { kind: Kind.MIRROR_POD, ...key, uid: 'hash', object: mirror };
  expect((await agent.report(update, update)).refusals).toEqual([]);
  const owner = { apiVersion: 'v1', kind: 'Node', name: 'n1', uid: node.metadata!.uid, controller: true };
  expect((await current()).metadata).toMatchObject({ annotations, ownerReferences: [owner] });
  expect((await current()).metadata!.uid).not.toBe('hash');
  await agent.until(() => agent.objects.has('pods/default/a'));

  const plain = { ...mirror, metadata: { ...key, name: 'b' } };
  const elsewhere = { ...mirror, metadata: { ...mirror.metadata, name: 'b' }, spec: { ...spec, nodeName: 'n2' } };
  const { refusals } = await agent.report({ ...update, object: plain }, { ...update, object: elsewhere });
  expect(refusals.map(({ reason }) => reason)).toEqual(['Forbidden', 'Forbidden']);
});

it("a node receives its pods' RuntimeClasses and its own labels and taints, but no other RuntimeClass or Node", async () => {
  const agent = await session(await master());
  const runtimeClass = (name: string) => ({
    apiVersion: 'node.k8s.io/v1',
    kind: 'RuntimeClass',
    metadata: { name },
    handler: `${name}-handler`,
  });
  await api.client.create(resources.runtimeClasses, runtimeClass('used'));
  await api.client.create(resources.runtimeClasses, runtimeClass('other'));
  const taints = [{ key: 'a', effect: 'NoSchedule' }];
  await api.client.create(resources.nodes, {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name: 'n2', labels: { of: 'n2' } },
    spec: { taints },
  });
  await api.client.patch<Node>(resources.nodes, { name: 'n1' }, 'merge', {
    metadata: { labels: { of: 'n1' } },
    spec: { taints },
  });
  const plain = pod('a') as Pod;
  await api.client.create(resources.pods, { ...plain, spec: { ...plain.spec!, runtimeClassName: 'used' } });
  await api.client.bind(key, 'n1');
  await agent.until(() => agent.objects.has('pods/default/a'));
  expect(agent.objects.get('runtimeclasses//used')).toMatchObject({ handler: 'used-handler' });
  expect(agent.objects.has('runtimeclasses//other')).toBe(false);
  await agent.until(() => (agent.objects.get('nodes//n1') as Node).metadata?.labels?.of === 'n1');
  expect((agent.objects.get('nodes//n1') as Node).spec?.taints).toMatchObject(taints);
  expect(agent.objects.has('nodes//n2')).toBe(false);
});

const inUse = async () => (await api.client.get<Node>(resources.nodes, { name: 'n1' })).status?.volumesInUse;
const reportVolumes = (agent: TestAgent, ...names: string[]) =>
  agent.report({ kind: Kind.NODE_STATUS, name: 'n1', object: names.length > 0 ? { volumesInUse: names } : {} });

it('ends an abandoned session whose late report would erase a volume in use', async () => {
  const abandoned = await session(await master());
  await reportVolumes(await session(await master()), 'disk');
  await expect(reportVolumes(abandoned)).rejects.toMatchObject({ code: status.ABORTED });
  expect(await inUse()).toEqual(['disk']);
});

it('fences an abandoned session even if the next one reports the volumes that are already listed', async () => {
  const abandoned = await session(await master());
  await reportVolumes(abandoned, 'disk');
  await reportVolumes(await session(await master()), 'disk');
  await expect(reportVolumes(abandoned)).rejects.toMatchObject({ code: status.ABORTED });
  expect(await inUse()).toEqual(['disk']);
});

it('keeps a volume in use when a late Hello does not list it', async () => {
  const agent = await session(await master());
  await reportVolumes(agent, 'disk');
  await session(await master(), 0, { conditions: [{ type: 'Ready', status: 'False' }] });
  expect(await inUse()).toEqual(['disk']);
  await reportVolumes(agent);
  expect(await inUse()).toBeUndefined();
});

it('adds the volumes of a Hello to the Node, and writes nothing for a Hello that lacks some', async () => {
  await reportVolumes(await session(await master()), 'disk');
  await session(await master(), 0, { volumesInUse: ['other'] });
  expect(await inUse()).toEqual(['disk', 'other']);
  updates = [];
  await session(await master());
  expect(updates).toEqual([]);
});

it('marks a Node at its first report, and names no session on a Node without volumes', async () => {
  const metadata = async () => (await api.client.get<Node>(resources.nodes, { name: 'n1' })).metadata!;
  const agent = await session(await master());
  expect((await metadata()).annotations).toBeUndefined();
  await reportVolumes(agent);
  const { annotations, uid } = await metadata();
  expect(annotations).toEqual({ 'volume.trimast.io/reported-uid': uid });
});

it.each([false, true])('keeps the fence when a user puts back a saved Node (annotated: %s)', async (isAnnotated) => {
  const abandoned = await session(await master());
  if (isAnnotated) await reportVolumes(abandoned, 'earlier');
  const saved = await api.client.get<Node>(resources.nodes, { name: 'n1' });
  await reportVolumes(await session(await master()), 'disk');
  const { resourceVersion: _, ...metadata } = saved.metadata!;
  await api.client.update<Node>(resources.nodes, { ...saved, metadata });
  await expect(reportVolumes(abandoned)).rejects.toMatchObject({ code: status.ABORTED });
  expect(await inUse()).toEqual(['disk']);
});

it('keeps a volume in use when an abandoned session restores the status of a lost node', async () => {
  await session(await master());
  const agent = await session(await master());
  await reportVolumes(agent, 'disk');
  agent.close();
  const conditions = [{ type: 'Ready', status: 'Unknown', reason: 'NodeStatusUnknown' }];
  await api.client.patch(resources.nodes, { name: 'n1' }, 'merge', { status: { conditions } }, 'status');
  const ready = async () => (await api.client.get<Node>(resources.nodes, { name: 'n1' })).status?.conditions?.[0];
  await expect.poll(ready).toMatchObject({ status: 'True' });
  expect(await inUse()).toEqual(['disk']);
});

it('lets a new session release the volumes of its predecessor', async () => {
  await reportVolumes(await session(await master()), 'disk');
  await reportVolumes(await session(await master()));
  expect(await inUse()).toBeUndefined();
});

it('fences an abandoned session after the Node was deleted and registered again', async () => {
  const abandoned = await session(await master());
  await api.client.delete(resources.nodes, { name: 'n1' });
  await api.client.create<Node>(resources.nodes, { metadata: { name: 'n1' }, status: { volumesInUse: ['disk'] } });
  await expect(reportVolumes(abandoned)).rejects.toMatchObject({ code: status.ABORTED });
  expect(await inUse()).toEqual(['disk']);
});
