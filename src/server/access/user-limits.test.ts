/**
 * Tests that each entry point refuses a user at the limit and still serves other users. Watches and other calls on the
 * gRPC port are tested in `entrances.test.ts`, the registry in `registry-server.test.ts`, and the agent's port in
 * `callers.test.ts`.
 */
import { X509Certificate } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTls } from 'node:tls';
import type { DescService } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { Aggregator } from '../../apiserver/aggregation/aggregator.ts';
import { ensureDefaultConfig } from '../../apiserver/fairness/default-config.ts';
import { type Admission, Fairness } from '../../apiserver/fairness/index.ts';
import { infoOf } from '../../apiserver/gate/gated-client.ts';
import { createResourceProxy } from '../../apiserver/proxy/index.ts';
import { createStreamingProxy } from '../../apiserver/streaming/index.ts';
import { createTestApi, pod } from '../../apiserver/testing/test-api.ts';
import { KV, Watch } from '../../gen/etcd/etcdserverpb/rpc_pb.ts';
import { ResourceService } from '../../gen/trimast/resource/v1/resource_pb.ts';
import { ManualClock } from '../../lib/clock.ts';
import { clientCredentials, GrpcClient } from '../../lib/grpc/service.ts';
import { agentCertificate, userCertificate } from '../../pki/identities.ts';
import { enterMachineRoute } from './machine-routes.ts';
import { startEntrances } from './testing/entrances.ts';

let e: Awaited<ReturnType<typeof startEntrances>>;
let fairness: Fairness;
const key = Buffer.from('a');

beforeAll(async () => {
  const { store, client } = await createTestApi();
  await ensureDefaultConfig(client);
  fairness = new Fairness({ store, clock: new ManualClock() });
  e = await startEntrances({ fairness, userLimits: { connections: 3, calls: 2, watches: 3 } });
  for (const name of ['busy', 'calm', 'caller', 'watcher', 'connector'])
    await e.http.pki.ensure(name, userCertificate(name, ['trimast:etcd-clients']));
  const group = 'rbac.authorization.k8s.io';
  await e.http.client.create({ group, version: 'v1', resource: 'clusterrolebindings' }, {
    ...{ apiVersion: `${group}/v1`, kind: 'ClusterRoleBinding', metadata: { name: 'both' } },
    roleRef: { apiGroup: group, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: ['busy', 'calm'].map((name) => ({ apiGroup: group, kind: 'User', name })),
  } as never);
});
afterAll(() => e.stop());

function connect<S extends DescService>(service: S, as: string, address = e.etcdAddress): GrpcClient<S> {
  const client = new GrpcClient(service, address, clientCredentials(e.http.pki.files(as)));
  onTestFinished(() => client.close());
  return client;
}

const range = (as: string) => connect(KV, as).unary(KV.method.range, { key });

/** Returns the gRPC status of a typed list call on the API port. */
async function typedList(as: string): Promise<number> {
  const session = connectHttp2(`https://127.0.0.1:${e.http.server.port}`, e.http.tlsOf(as) as never);
  onTestFinished(() => session.destroy());
  const path = '/trimast.api.core.v1.CoreService/ListNamespaces';
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
  stream.end(Buffer.alloc(5)).resume();
  const [head] = await once(stream, 'response');
  return Number(head['grpc-status'] ?? (await once(stream, 'trailers'))[0]['grpc-status']);
}

test("limits each user's requests: REST, the dashboard, join, renewal, and typed and generic gRPC", async () => {
  const askEverywhere = (as: string) =>
    Promise.all([
      ...['/api/v1/namespaces', '/ui/session'].map(async (path) => (await e.http.call('GET', path, { as })).status),
      ...['join/worker', 'certificates/renew'].map(
        async (path) => (await e.http.call('POST', `/trimast/${path}`, { as })).status === 429,
      ),
      typedList(as),
      connect(ResourceService, as, e.grpcAddress)
        .unary(ResourceService.method.get, { resource: resources.namespaces, key: { name: 'default' } })
        .then(
          () => status.OK,
          ({ code }) => code,
        ),
    ]);
  // The user's requests take all seats and fill the queues. Each finished request is replaced by a new one.
  const user = { name: 'busy', groups: ['system:authenticated'] };
  const ending = new AbortController();
  const running: Admission[] = [];
  const send = () =>
    fairness
      .admit(user, infoOf('list', resources.pods), () => 1, AbortSignal.any([ending.signal]))
      .then(
        (admission) => running.push(admission),
        () => undefined,
      );
  for (let count = 0; count < 1_500; count++) void send();
  expect(await askEverywhere('busy')).toEqual([
    429,
    429,
    true,
    true,
    status.RESOURCE_EXHAUSTED,
    status.RESOURCE_EXHAUSTED,
  ]);

  const flood = setInterval(() => {
    running.shift()?.release();
    void send();
  }, 1);
  onTestFinished(() => {
    clearInterval(flood);
    ending.abort();
  });
  expect(await askEverywhere('calm')).toEqual([200, 200, false, false, status.OK, status.OK]);
});

async function etcdWatches(as: string, count: number) {
  const stream = connect(Watch, as).bidiStream(Watch.method.watch);
  stream.on('error', () => undefined);
  const reasons: string[] = [];
  while (reasons.length < count) {
    stream.write({ requestUnion: { case: 'createRequest', value: { key } } });
    reasons.push((await once(stream, 'data'))[0].cancelReason);
  }
  return { stream, reasons };
}

test("limits each user's open etcd calls", async () => {
  const [first] = [await etcdWatches('caller', 1), await etcdWatches('caller', 1)];
  const client = connect(KV, 'caller');
  await expect(client.unary(KV.method.range, { key })).rejects.toMatchObject({
    code: status.RESOURCE_EXHAUSTED,
    details: expect.stringContaining('"caller" has 2 open calls'),
  });
  await range('calm');
  first.stream.cancel();
  await expect.poll(() => client.unary(KV.method.range, { key })).toBeDefined();
  for (let count = 0; count < 3; count++) await client.unary(KV.method.range, { key });
});

test("limits each user's etcd watches across all streams", async () => {
  const first = await etcdWatches('watcher', 2);
  const { stream, reasons } = await etcdWatches('watcher', 2);
  expect(reasons).toEqual(['', expect.stringContaining('"watcher" has 3 open watches')]);
  expect((await etcdWatches('calm', 1)).reasons).toEqual(['']);
  first.stream.cancel();
  const another = async () => {
    stream.write({ requestUnion: { case: 'createRequest', value: { key } } });
    return (await once(stream, 'data'))[0].cancelReason;
  };
  await expect.poll(another).toBe('');
});

test("limits each user's etcd connections", async () => {
  const [host, port] = e.etcdAddress.split(':');
  const health = async (as: string) => {
    const socket = connectTls({ host, port: Number(port), ...(e.http.tlsOf(as) as object) });
    onTestFinished(() => void socket.destroy());
    socket.on('error', () => undefined).write('GET /version HTTP/1.1\r\nHost: etcd\r\n\r\n');
    return { socket, text: String((await once(socket, 'data'))[0]) };
  };
  const open = [await health('connector'), await health('connector'), await health('connector')];
  expect(open.map(({ text }) => text.split(' ')[1])).toEqual(['200', '200', '200']);
  await expect(range('connector')).rejects.toThrow('"connector" has 3 open connections');
  await range('calm');
  open[0]!.socket.destroy();
  await expect.poll(async () => (await health('connector')).text).toContain('200 OK');
});

/** Returns a target lookup that blocks until the test calls `end`, so that a request keeps its slot until then. */
function stalledLookup() {
  const { promise, reject } = Promise.withResolvers<never>();
  return { lookUp: () => promise, end: () => reject(new Error('reached the lookup')) };
}

const limits = { total: 10, perUser: 1 };
const request = { url: '/', method: 'POST', headers: {} } as never;
const unused = undefined as never;
const messagesOf = (calls: Promise<void>[]) => Promise.all(calls.map((call) => call.catch(({ message }) => message)));

test("limits each user's exec streams per node", async () => {
  const { lookUp, end } = stalledLookup();
  const proxy = createStreamingProxy({ findNode: lookUp, agents: unused, nodeLimits: limits });
  const exec = (name: string, node: string) =>
    proxy.handleUpgrade({ user: { name, groups: [] } }, pod('p', node) as never, 'exec', request, unused, unused);
  const messages = messagesOf([exec('busy', 'n1'), exec('busy', 'n1'), exec('calm', 'n1'), exec('busy', 'n2')]);
  end();
  const refusal = expect.stringContaining('user "busy" has 1 open streams to node "n1"');
  expect(await messages).toEqual(['reached the lookup', refusal, 'reached the lookup', 'reached the lookup']);
  await expect(exec('busy', 'n1')).rejects.toThrow('reached the lookup');
});

test("limits each user's requests to proxy subresources", async () => {
  const { lookUp, end } = stalledLookup();
  const proxy = createResourceProxy({
    client: { get: lookUp } as never,
    agents: unused,
    dial: unused,
    random: () => 0,
    limits,
  });
  const target = { resource: resources.pods, namespace: 'default', name: 'p' };
  const path = '/api/v1/namespaces/default/pods/p/proxy/';
  const ask = (name: string) => proxy.handleUpgrade(target, path, request, unused, unused, { name, groups: [] });
  const messages = messagesOf([ask('busy'), ask('busy'), ask('calm')]);
  end();
  const refusal = expect.stringContaining('user "busy" has 1 open proxied requests');
  expect(await messages).toEqual(['reached the lookup', refusal, 'reached the lookup']);
});

test("limits each user's requests to aggregated APIs", async () => {
  const { lookUp, end } = stalledLookup();
  const aggregator = new Aggregator({
    services: unused,
    connectService: lookUp,
    frontCertificates: { current: unused },
  });
  const remote = { available: true, object: {} } as never;
  const ask = (name: string) => aggregator.handleUpgrade(remote, { name, groups: [] }, request, unused, unused);
  const messages = messagesOf([...Array.from({ length: 2_001 }, () => ask('busy')), ask('calm')]);
  end();
  const refusal = expect.stringContaining('user "busy" has 2000 open aggregated requests');
  expect((await messages).slice(-3)).toEqual(['reached the lookup', refusal, 'reached the lookup']);
});

test("limits each node's renewal requests on the gRPC port", async () => {
  const renew = async (node: string) => {
    await e.http.pki.ensure(node, agentCertificate(node, ['127.0.0.1']));
    const certificate = new X509Certificate(readFileSync(e.http.pki.files(node).certFile));
    const socket = Object.assign(new EventEmitter(), {
      authorized: true,
      getPeerCertificate: () => certificate.toLegacyObject(),
      getPeerX509Certificate: () => certificate,
    });
    return enterMachineRoute(e.gate, {
      method: 'POST',
      url: '/trimast/certificates/renew',
      headers: {},
      socket,
    } as never);
  };
  const [endFirst] = [await renew('busy-node'), await renew('busy-node')];
  await expect(renew('busy-node')).rejects.toThrow('user "system:node:busy-node" has 2 open calls');
  await renew('calm-node');
  endFirst(200);
  await renew('busy-node');
});
