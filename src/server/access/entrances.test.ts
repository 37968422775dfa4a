/** Tests revocation, access rules, limits and audit on each port of a master. */

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import type { DescService } from '@bufbuild/protobuf';
import { status } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { gatedClient } from '../../apiserver/gate/gated-client.ts';
import { Gate } from '../../apiserver/gate/index.ts';
import { admin, configMap, pod } from '../../apiserver/testing/test-api.ts';
import { Cluster, KV, Watch } from '../../gen/etcd/etcdserverpb/rpc_pb.ts';
import { Health } from '../../gen/grpc/health/v1/health_pb.ts';
import { ServerReflection } from '../../gen/grpc/reflection/v1/reflection_pb.ts';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { DispatcherService } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { EncryptionService } from '../../gen/trimast/encryption/v1/encryption_pb.ts';
import { NetworkService } from '../../gen/trimast/network/v1/network_pb.ts';
import { ResourceService } from '../../gen/trimast/resource/v1/resource_pb.ts';
import { etcdMethods } from '../../grpc-api/etcd/index.ts';
import { checkMasterIdentity, clientCredentials, GrpcClient } from '../../lib/grpc/service.ts';
import { issuedAtMs } from '../../lib/tls/issued-at.ts';
import { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { reloadingClientCredentials } from '../../lib/tls/reloading-credentials.ts';
import { agentCertificate, etcdClientCertificate, userCertificate } from '../../pki/identities.ts';
import { createKey, proveKey } from '../../pki/new-key.ts';
import { userKeyPurpose } from '../users/types.ts';
import { etcdRule } from './etcd-entrance.ts';
import { grpcRules } from './grpc-rules.ts';
import { machineRoutes } from './machine-routes.ts';
import { startEntrances } from './testing/entrances.ts';

let e: Awaited<ReturnType<typeof startEntrances>>;
beforeAll(async () => {
  e = await startEntrances();
  await e.http.pki.ensure('etcd-client', etcdClientCertificate);
});
afterAll(() => e.stop());

const services = { group: '', version: 'v1', resource: 'services' };
const servicesPath = '/api/v1/namespaces/default/services';
const ownPage = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' };
const patience = { timeout: 20_000 };

function connect<S extends DescService>(service: S, as: string, address = e.grpcAddress): GrpcClient<S> {
  const client = new GrpcClient(service, address, clientCredentials(e.http.pki.files(as)));
  onTestFinished(() => client.close());
  return client;
}

/** Requests a certificate for a new user and, on success, stores it as `file`. Returns the server's response. */
async function addUser(name: string, change: object = {}, file = name) {
  const key = createKey();
  const proof = Buffer.from(proveKey(key, userKeyPurpose(name))).toString('base64');
  const grant = { name, role: 'cluster-admin', namespaces: ['default'], groups: [], lifeMs: 3_600_000 };
  const body = { ...grant, publicKey: key.publicKeyPem, proof, ...change };
  const answer = await e.http.call('POST', '/trimast/users', { body });
  if (answer.status !== 200) return answer;
  writeFileSync(e.http.pki.files(file).certFile, answer.body.certificate);
  writeFileSync(e.http.pki.files(file).keyFile, key.keyPem);
  return answer;
}

const revoke = (name: string, as = 'admin') => e.http.call('DELETE', `/trimast/users/${name}`, { as });
const codeOf = async (as: string, path = servicesPath) => (await e.http.call('GET', path, { as })).status;
const audited = (user: string) =>
  e.events
    .filter((event) => event.user.username === user)
    .map(({ verb, requestURI, responseStatus }) => `${verb} ${requestURI} ${responseStatus.code}`);

/** Resolves once the watch is open. `ended` resolves when it closes. */
async function restWatch(as: string) {
  const target = { host: '127.0.0.1', port: e.http.server.port, path: `${servicesPath}?watch=true`, agent: false };
  const [response] = await once(get({ ...target, ...e.http.tlsOf(as) }), 'response');
  onTestFinished(() => void response.destroy());
  response.on('error', () => undefined).resume();
  return { code: response.statusCode, ended: new Promise((resolve) => response.once('close', resolve)) };
}

async function grpcWatch(as: string) {
  const request = { resource: services, namespace: 'default' };
  const stream = connect(ResourceService, as).serverStream(ResourceService.method.watch, request);
  onTestFinished(() => stream.cancel());
  const ended = new Promise<{ code: number }>((resolve) => stream.on('error', resolve as never));
  await Promise.race([once(stream, 'data').catch(() => undefined), ended]);
  return { ended };
}

describe('a user', () => {
  test('gets the role only in the given namespaces, and a certificate with the given lifetime', async () => {
    const { body } = await addUser('alice', { groups: ['developers'] });
    const certificate = new X509Certificate(body.certificate);
    expect(certificate.subject).toBe('O=developers\nCN=alice');
    expect(body.expiresMs - issuedAtMs(certificate)).toBeLessThan(3_660_000);
    expect([await codeOf('alice'), await codeOf('alice', '/api/v1/services')]).toEqual([200, 403]);
    const { users } = (await e.http.call('GET', '/trimast/users')).body;
    expect(users).toMatchObject([{ name: 'alice', role: 'cluster-admin', status: 'Active' }]);
  });

  test.each([
    ['system:node:n1', {}, 'is not a valid user name'],
    ['kubernetes-admin', {}, "cluster's own identities"],
    ['x', { groups: ['system:masters'] }, 'reserved'],
    ['x', { groups: ['trimast:masters'] }, 'reserved'],
    ['x', { role: 'veiw' }, 'no ClusterRole "veiw"'],
    ['x', { namespaces: ['shpo'] }, 'no namespace "shpo"'],
    ['x', { lifeMs: 1e12 }, 'at most a year'],
    ['x', { proof: 'AAAA' }, 'did not prove that it has the private key'],
    ['alice', {}, '--force'],
  ])('named %s cannot be added with the options %j', async (name, change, message) => {
    expect((await addUser(name, change)).body.message).toContain(message);
  });

  test('loses dashboard sessions and REST and gRPC watches when revoked, and can use a new certificate', async () => {
    await addUser('bob');
    const { code } = (await e.http.call('POST', '/ui/codes', { as: 'bob' })).body;
    const signedIn = await e.http.call('POST', '/ui/session', { as: 'none', headers: ownPage, body: { code } });
    const cookie = signedIn.headers['set-cookie']!.map((one) => one.split(';')[0]).join('; ');
    const inTab = async () =>
      (await e.http.call('GET', servicesPath, { as: 'none', headers: { ...ownPage, cookie } })).status;
    expect(await inTab()).toBe(200);
    const streams = [await restWatch('bob'), await grpcWatch('bob')];
    const bystander = await restWatch('alice');

    expect((await revoke('bob')).status).toBe(200);
    expect([await codeOf('bob'), await inTab()]).toEqual([401, 401]);
    await Promise.all(streams.map(({ ended }) => ended));
    expect(await (await grpcWatch('bob')).ended).toMatchObject({ code: status.UNAUTHENTICATED });
    expect(await Promise.race([bystander.ended, codeOf('alice')])).toBe(200);
    const binding = '/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings/trimast:user:bob';
    expect(await codeOf('admin', binding)).toBe(404);

    await addUser('bob', {}, 'bob2');
    expect([await codeOf('bob2'), await codeOf('bob'), await inTab()]).toEqual([200, 401, 401]);
    await addUser('bob', { force: true }, 'bob3');
    expect([await codeOf('bob3'), await codeOf('bob2')]).toEqual([200, 401]);
  });

  test('with a certificate from `pki issue-user` can be revoked with force, and then loses access to the etcd port too', async () => {
    await e.http.pki.ensure('root', userCertificate('root', ['system:masters']));
    const watch = connect(Watch, 'root', e.etcdAddress).bidiStream(Watch.method.watch);
    const ended = new Promise((resolve) => watch.on('error', resolve));
    watch.write({ requestUnion: { case: 'createRequest', value: { key: Buffer.from('a') } } });
    await once(watch, 'data');
    expect((await revoke('root?force=true', 'root')).body.message).toContain('your own user');
    expect((await revoke('root')).body.message).toContain('add --force');
    expect((await revoke('root?force=true')).status).toBe(200);
    await ended;
    const range = connect(KV, 'root', e.etcdAddress).unary(KV.method.range, { key: Buffer.from('a') });
    await expect(range).rejects.toThrow('were revoked');
    const cluster = connect(ClusterService, 'root').unary(ClusterService.method.getCluster, {});
    await expect(cluster).rejects.toThrow('were revoked');
  });

  test('cannot be revoked if the cluster depends on that identity', async () => {
    for (const name of ['kubernetes-admin', 'trimast:master:m1', 'system:node:n1', 'system:serviceaccount:a:b'])
      expect((await revoke(`${name}?force=true`)).status, name).toBe(400);
  });

  test('is refused once the certificate has expired, although the same credential was admitted before', () => {
    const user = { ...admin, credential: { holder: 'u', issuedMs: 0, expiresMs: 10 } };
    new Gate({ clock: { nowMs: () => 10 } }).admit(user);
    expect(() => new Gate({ clock: { nowMs: () => 11 } }).admit(user)).toThrow('expired');
  });
});

test("a removed node is refused, with its pods' tokens; a node that was only deleted is not", async () => {
  const { client, api, pki, call } = e.http;
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' } };
  const register = async () => (await call('POST', '/api/v1/nodes', { as: 'node1', body: node })).status;
  expect(await register()).toBe(201);
  await client.delete(resources.nodes, { name: 'n1' });
  expect((await call('DELETE', '/trimast/nodes/n1')).body.message).toContain('add --force');
  expect(await register()).toBe(201);
  await client.create(resources.pods, pod('p', 'n1'));
  const target = { resource: resources.serviceAccounts, subresource: 'token', namespace: 'default', name: 'default' };
  const object = { kind: 'TokenRequest', spec: { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: 'p' } } };
  const { token } = (await api.requestToken({ user: admin }, target, { object })).status!;
  const asPod = async () =>
    (await call('GET', '/api', { as: 'none', headers: { authorization: `Bearer ${token}` } })).status;
  expect(await asPod()).toBe(200);
  const conditions = [{ type: 'Ready', status: 'True' }];
  await client.patch(resources.nodes, { name: 'n1' }, 'merge', { status: { conditions } }, 'status');
  expect((await call('DELETE', '/trimast/nodes/n1')).body.message).toContain('is Ready');

  expect((await call('DELETE', '/trimast/nodes/n1?force=true')).status).toBe(200);
  expect([await register(), await asPod(), await codeOf('admin', '/api/v1/nodes/n1')]).toEqual([401, 401, 404]);
  expect((await call('POST', '/trimast/leave', { as: 'node1', body: { node: 'n1' } })).body.done).toBe(true);
  const certificates = new ReloadingCertificates(pki.files('node1'));
  const agent = new GrpcClient(Health, e.grpcAddress, reloadingClientCredentials(certificates, checkMasterIdentity));
  onTestFinished(() => agent.close());
  await expect(agent.unary(Health.method.check, {})).rejects.toThrow('were revoked');

  await pki.ensure('node1', agentCertificate('n1', ['127.0.0.1']), { force: true });
  expect(await register()).toBe(201);
  // An agent that kept running picks up the new certificate, because its refused connection is closed.
  certificates.refresh();
  await expect.poll(() => agent.unary(Health.method.check, {}), patience).toBeDefined();
});

test('a removed master can only query the membership, until it is added again', async () => {
  const client = connect(ClusterService, 'master');
  const hashes = () => client.unary(ClusterService.method.getHashes, {});
  e.masters.add('m1');
  await e.revocations.revoke('trimast:master:m1');
  await hashes();
  e.masters.delete('m1');
  await expect(hashes()).rejects.toThrow('master m1 was removed');
  expect(await codeOf('master')).toBe(401);
  await connect(ClusterService, 'master').unary(ClusterService.method.getCluster, {});
  e.masters.add('m1');
  expect(await codeOf('master')).toBe(200);
});

describe('access rules', () => {
  test('are declared for every method of the gRPC port and of etcd', () => {
    const served = [ResourceService, DispatcherService, NetworkService, ClusterService, EncryptionService];
    const paths = [...served, Health, ServerReflection].flatMap(({ typeName, methods }) =>
      methods.map(({ name }) => `/${typeName}/${name}`),
    );
    expect(paths.filter((path) => !grpcRules.has(path))).toEqual([]);
    const etcd = etcdMethods({ clusterId: 'c', memberId: 1, store: e.store, raft: e.raft } as never);
    expect([...etcd.keys()].filter((path) => etcdRule(path) === undefined)).toEqual([]);
  });

  test('deny an ordinary user every route for members or administrators', async () => {
    const isClosed = ([, rule]: [string, string]) => !['public', 'join-token', 'rbac'].includes(rule);
    for (const [route] of Object.entries(machineRoutes).filter(isClosed)) {
      const [method, path] = route.replace('*', 'x').split(' ');
      for (const as of ['alice', 'none']) expect((await e.http.call(method!, path!, { as })).status, route).toBe(403);
    }
    expect(await codeOf('admin', '/trimast/undeclared')).toBe(404);
    const client = connect(ClusterService, 'alice');
    for (const method of ClusterService.methods.filter(({ methodKind }) => methodKind === 'unary'))
      await expect(client.unary(method as never, {}), method.name).rejects.toMatchObject({
        code: status.PERMISSION_DENIED,
      });
  });

  test('prevent etcd clients from changing the membership', async () => {
    const remove = (as: string) => connect(Cluster, as, e.etcdAddress).unary(Cluster.method.memberRemove, { ID: 9n });
    await expect(remove('etcd-client')).rejects.toMatchObject({ code: status.PERMISSION_DENIED });
    await expect(remove('admin')).rejects.toThrow('member not found');
    await connect(Cluster, 'etcd-client', e.etcdAddress).unary(Cluster.method.memberList, {});
  });
});

test('a user at the limit of watches or calls is refused, while other users are served', async () => {
  await addUser('busy');
  expect([(await restWatch('busy')).code, (await restWatch('busy')).code]).toEqual([200, 200]);
  expect(await (await grpcWatch('busy')).ended).toMatchObject({ code: status.RESOURCE_EXHAUSTED });
  expect((await restWatch('alice')).code).toBe(200);

  const client = connect(Health, 'busy');
  const streams = [1, 2].map(() => client.serverStream(Health.method.watch, {}).on('error', () => undefined));
  await Promise.all(streams.map((stream) => once(stream, 'data')));
  await expect(client.unary(Health.method.check, {})).rejects.toThrow('2 open calls');
  await connect(Health, 'alice').unary(Health.method.check, {});
  for (const stream of streams) stream.cancel();
  await expect.poll(() => client.unary(Health.method.check, {}), patience).toBeDefined();
});

test('calls on the API, gRPC and etcd ports and by controllers appear in the audit log with their status', async () => {
  await addUser('carol');
  const resourceClient = connect(ResourceService, 'carol');
  const read = (namespace: string) =>
    resourceClient.unary(ResourceService.method.get, {
      resource: resources.serviceAccounts,
      key: { namespace, name: 'default' },
    });
  await read('default');
  await expect(read('kube-system')).rejects.toThrow('forbidden');
  await connect(Health, 'carol').unary(Health.method.check, {});
  await expect(connect(ClusterService, 'carol').unary(ClusterService.method.getCluster, {})).rejects.toThrow();
  await expect(connect(KV, 'carol', e.etcdAddress).unary(KV.method.range, { key: Buffer.from('a') })).rejects.toThrow();
  await codeOf('carol', '/ui/objects?name=secret-text');
  await expect
    .poll(() => audited('carol'), patience)
    .toEqual([
      'get /api/v1/namespaces/default/serviceaccounts/default 200',
      'get /api/v1/namespaces/kube-system/serviceaccounts/default 403',
      'post /grpc.health.v1.Health/Check 200',
      'post /trimast.cluster.v1.ClusterService/GetCluster 403',
      'connect /etcd 403',
      'get /ui/objects 200',
    ]);
  expect(audited('etcd-client')).toEqual([
    'post /etcdserverpb.Cluster/MemberRemove 403',
    'post /etcdserverpb.Cluster/MemberList 200',
  ]);

  const user = { ...admin, name: 'controller' };
  const inner = e.http.clientFor(user);
  expect(gatedClient(inner, new Gate(), { user, isLimited: false })).toBe(inner);
  const controller = gatedClient(inner, e.gate, { user, isLimited: false });
  await controller.createCopies(
    resources.configMaps,
    { ...configMap(''), metadata: { namespace: 'default', generateName: 'c-' } },
    2,
  );
  await controller.create(resources.pods, pod('unbound'));
  await controller.bind({ namespace: 'default', name: 'unbound' }, 'n1');
  expect(audited('controller')).toEqual([
    'create /api/v1/namespaces/default/configmaps 201',
    'create /api/v1/namespaces/default/configmaps 201',
    'create /api/v1/namespaces/default/pods 201',
    'create /api/v1/namespaces/default/pods/unbound/binding 201',
  ]);
});
