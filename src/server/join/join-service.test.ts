import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { startHttpHarness } from '../../apiserver/testing/http-harness.ts';
import { createTestApi, pod } from '../../apiserver/testing/test-api.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { freePort } from '../../lib/testing/free-port.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { masterCertificate } from '../../pki/identities.ts';
import { createKey, proveKey } from '../../pki/new-key.ts';
import { PkiDirectory } from '../../pki/pki-directory.ts';
import type { DirectoryMember } from '../cluster/member-directory.ts';
import type { MasterConfig } from '../config.ts';
import { createJoinService, type JoinService } from './join-service.ts';
import { formatJoinToken, parseJoinToken, secretHash } from './join-token.ts';
import { createPresharedToken } from './preshared-token.ts';
import { keyPurpose } from './types.ts';

const hourMs = 3_600_000;
const clock = new ManualClock(Date.now());
const folder = mkdtempSync(join(tmpdir(), 'trimast-join-'));
const pki = new PkiDirectory(join(folder, 'pki'));
let api: Awaited<ReturnType<typeof createTestApi>>;
let http: Awaited<ReturnType<typeof startHttpHarness>>;
let members: DirectoryMember[];
const saved: string[] = [];

const member = (id: number, name: string, host: string): DirectoryMember => ({
  id,
  name,
  learner: false,
  apiAddress: `${host}:6443`,
  grpcAddress: `${host}:6444`,
  raftAddress: `${host}:6445`,
  etcdAddress: '',
});

beforeAll(async () => {
  await pki.init('test');
  await pki.ensure(
    'm1',
    masterCertificate({ name: 'm1', addresses: ['10.0.0.5', 'lb.test'], clusterDomain: 'c.test' }),
  );
  writeFileSync(join(folder, 'audit.yaml'), 'rules');
  api = await createTestApi({ policy: true });
  members = [member(1, 'm1', '127.0.0.1')];
  const config = {
    name: 'm1',
    clusterId: 'abc',
    memberId: 1,
    found: true,
    dataDir: join(folder, 'data'),
    members,
    tls: { ...pki.files('m1') },
    signing: { certFile: pki.caFile, keyFile: join(pki.path, 'ca.key') },
    serviceAccountKeyFile: pki.serviceAccountKeyFile,
    apiServer: { audit: { policyFile: join(folder, 'audit.yaml') }, other: { file: '/etc/hostname' } },
    apiNames: ['API.test', 'fd00::7'],
    network: {
      podCidr: '10.128.0.0/16',
      serviceCidr: '10.96.0.0/16',
      clusterDomain: 'c.test',
      nodeCidrMaskSize: 24,
      virtualAddress: '10.0.0.100',
    },
  } as unknown as MasterConfig;
  const machines: JoinService = createJoinService({
    config,
    store: api.store,
    directory: { list: () => members },
    registry: { save: async (record) => void saved.push(record.name) },
    removeMember: async (id) => {
      if (id === 8) throw new Error('only 1 answers');
      members = members.filter((one) => one.id !== id);
    },
    client: api.client,
    evict: ({ namespace, name }) => api.client.delete(resources.pods, { namespace, name }, { gracePeriodSeconds: 0 }),
    clock,
    logger: silentLogger,
  });
  http = await startHttpHarness({ machines });
});
afterAll(async () => {
  await http.stop();
  rmSync(folder, { recursive: true, force: true });
});

const post = (path: string, body: object, as = 'none') => http.call('POST', `/trimast/${path}`, { body, as });
const tokenFor = async (role: string, lifeMs = hourMs) =>
  (await post('tokens', { role, lifeMs }, 'admin')).body.token as string;

function enrol(token: string, change: object = {}, as = 'none') {
  const machine = { name: 'w1', address: '10.0.0.21', machineId: 'x', moreAddresses: [], ...change };
  const key = createKey();
  const proof = Buffer.from(proveKey(key, keyPurpose(machine))).toString('base64');
  return post('join/worker', { token, publicKey: key.publicKeyPem, proof, ...machine }, as);
}

async function addNode(name: string, address: string, ready: 'True' | 'Unknown', ...more: string[]) {
  const nodeInfo = { machineID: 'x' } as NonNullable<NonNullable<Node['status']>['nodeInfo']>;
  const status = {
    addresses: [address, ...more].map((one) => ({ type: 'InternalIP', address: one })),
    conditions: [{ type: 'Ready', status: ready }],
    nodeInfo,
  };
  const made = await api.client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name } });
  await api.client.update<Node>(resources.nodes, { ...made, status }, 'status');
}

describe('tokens', () => {
  test('are created, listed without their secret, and revoked by administrators only', async () => {
    const token = await tokenFor('worker');
    const { id, secret } = parseJoinToken(token)!;
    const listed = await http.call('GET', '/trimast/tokens');
    expect(listed.text).toContain(id);
    expect(listed.text).not.toContain(secret);
    expect(
      JSON.stringify([...api.store.range({ key: '/', end: '0' }).items.map(({ value }) => String(value))]),
    ).not.toContain(secret);
    for (const as of ['none', 'eve', 'node1']) {
      expect((await http.call('GET', '/trimast/tokens', { as })).status).toBe(403);
      expect((await post('tokens', { role: 'master', lifeMs: hourMs }, as)).status).toBe(403);
      expect((await http.call('DELETE', `/trimast/tokens/${id}`, { as })).status).toBe(403);
    }
    expect((await http.call('DELETE', `/trimast/tokens/${id}`)).status).toBe(200);
    expect((await enrol(token)).body.message).toMatch(/does not know the token.*trimast token create/);
  });

  test.each([
    [
      'a token with a wrong secret',
      async () => (await tokenFor('worker')).replace(/(\.[a-z2-7]{8}\.)[a-z2-7]{4}/, '$1aaaa'),
      'mistyped',
    ],
    [
      'an unknown master token',
      async () => (await tokenFor('master')).replace(/\.[a-z2-7]{8}\./, '.aaaaaaaa.'),
      'trimast token create --master',
    ],
    ['a token in another format', async () => 'K10abc::server:xyz', 'not a valid join token'],
    ['a missing token', async () => undefined as unknown as string, 'not a valid join token'],
  ])('%s is refused', async (_, make, message) => {
    const answer = await enrol(await make());
    expect(answer.status).toBe(401);
    expect(answer.body.message).toContain(message);
  });

  test('expire, and the error says when', async () => {
    const token = await tokenFor('worker', 60_000);
    clock.advance(61_000);
    const answer = await enrol(token);
    expect(answer.status).toBe(401);
    expect(answer.body.message).toMatch(/expired at \d{4}-.*trimast token create --worker/);
  });
});

describe('a worker', () => {
  test('gets a certificate for exactly its name and address, the addresses of masters and DNS, and no private key', async () => {
    const answer = await enrol(await tokenFor('worker'));
    expect(answer.status).toBe(200);
    const certificate = new X509Certificate(answer.body.certificate);
    expect(certificate.subject).toBe('O=system:nodes\nCN=system:node:w1');
    expect(certificate.subjectAltName).toBe('DNS:w1, IP Address:10.0.0.21');
    expect(answer.body).toMatchObject({
      masters: ['127.0.0.1:6444'],
      clusterDns: ['10.96.0.10'],
      clusterDomain: 'c.test',
    });
    expect(answer.text).not.toContain('PRIVATE KEY');
  });

  test('must prove that it holds the private key', async () => {
    const { publicKeyPem: publicKey } = createKey();
    const body = { name: 'w1', address: '10.0.0.21', machineId: '', moreAddresses: [], publicKey, proof: 'AAAA' };
    expect((await post('join/worker', { token: await tokenFor('worker'), ...body })).status).toBe(400);
  });

  test('can replace a node that is down or is the same host, but not another Ready node', async () => {
    const token = await tokenFor('worker');
    await addNode('gone', '10.0.0.31', 'Unknown');
    await addNode('alive', '10.0.0.32', 'True');
    expect((await enrol(token, { name: 'gone', address: '10.0.0.99' })).status).toBe(200);
    // Knowing the Node's details is not enough: the request must come from that host, as this test's requests do.
    expect((await enrol(token, { name: 'alive', address: '10.0.0.32' })).status).toBe(409);
    await addNode('here', '10.0.0.34', 'True', '127.0.0.1');
    expect((await enrol(token, { name: 'here', address: '10.0.0.34' })).status).toBe(200);
    expect((await enrol(token, { moreAddresses: ['10.0.0.32'] })).body.message).toContain('address of node alive');
    const clone = await enrol(token, { name: 'alive', address: '10.0.0.33' });
    expect([clone.status, clone.body.message]).toEqual([
      409,
      expect.stringMatching(/"alive" is taken.*10\.0\.0\.32.*--name/),
    ]);
    const twin = await enrol(token, { name: 'twin', address: '10.0.0.32' });
    expect([twin.status, twin.body.message]).toEqual([409, expect.stringContaining('address of node alive')]);
  });

  test('cannot claim a name or address that belongs to the API', async () => {
    const token = await tokenFor('worker');
    members.push(member(9, 'm9', '10.0.0.19'));
    const names = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc', 'kubernetes.default.svc.c.test'];
    for (const name of [...names, 'hook.shop.svc', 'localhost', 'm1', 'm9', 'api.test', 'lb.test'])
      expect((await enrol(token, { name })).body.message).toContain(`the name "${name}" belongs to`);
    const addresses = ['10.0.0.19', '10.0.0.5', '10.0.0.100', '10.96.0.1', '10.96.3.3', '127.0.0.9', 'fd00:0::0007'];
    for (const address of addresses)
      for (const change of [{ address }, { moreAddresses: [address] }])
        expect((await enrol(token, change)).body.message).toContain(`the address ${address} belongs to`);
    expect((await enrol(token, { address: '::ffff:10.0.0.19' })).status).toBe(400);
    expect((await enrol(token, { moreAddresses: 'x' })).status).toBe(400);
    const onMaster = { name: 'm9', address: '10.0.0.19' };
    expect((await enrol(token, onMaster, 'node1')).status).toBe(403);
    expect((await enrol(token, onMaster, 'admin')).status).toBe(200);
    expect((await enrol(await tokenFor('master'), onMaster)).status).toBe(200);
    members.pop();
  });

  test('cannot join as a master with a worker token', async () => {
    const body = { token: await tokenFor('worker'), name: 'm2', address: '10.0.0.12', machineId: '' };
    const answer = await post('join/master', body);
    expect([answer.status, answer.body.message]).toEqual([
      403,
      expect.stringContaining('trimast token create --master'),
    ]);
  });
});

describe('a master', () => {
  const ask = async (change: object = {}) =>
    post('join/master', {
      token: await tokenFor('master'),
      name: 'm2',
      address: '10.0.0.12',
      machineId: '',
      ...change,
    });

  test('gets the shared configuration and files, and an unused member ID', async () => {
    const { body } = await ask();
    const paths = body.files.map(({ path }: { path: string }) => path).sort();
    expect(paths).toEqual(['audit.yaml', 'pki/ca.crt', 'pki/ca.key', 'pki/service-account.key']);
    expect(body.config).toMatchObject({
      clusterId: 'abc',
      signing: { certFile: 'pki/ca.crt', keyFile: 'pki/ca.key' },
      apiServer: { audit: { policyFile: 'audit.yaml' } },
      members: [
        { id: 1, name: 'm1' },
        { id: 2, name: 'm2' },
      ],
    });
    for (const own of ['found', 'name', 'memberId', 'dataDir', 'tls']) expect(body.config).not.toHaveProperty(own);
    expect(body.elsewhere).toEqual(['/etc/hostname']);
    expect(body.member).toMatchObject({ id: 2, name: 'm2', raftAddress: '10.0.0.12:6445' });
    expect(saved).toEqual(['m2']);
    expect((await ask()).body.member.id).toBe(3);
  });

  test('can replace a dead master of the same name, but not one that responds', async () => {
    const living = createServer((socket) => socket.destroy());
    const port = await freePort();
    await new Promise<void>((resolve) => living.listen(port, ownHost, resolve));
    members.push({ ...member(7, 'm7', '127.0.0.1'), raftAddress: `${ownHost}:${port}` });
    const taken = await ask({ name: 'm7' });
    expect([taken.status, taken.body.message]).toEqual([409, expect.stringMatching(/"m7" is taken.*--name/)]);
    await new Promise((resolve) => living.close(resolve));
    expect((await ask({ name: 'm7' })).status).toBe(200);
    expect(members.map(({ id }) => id)).toEqual([1]);
    members.push({ ...member(8, 'm8', '127.0.0.1'), raftAddress: `${ownHost}:${port}` });
    expect((await ask({ name: 'm8' })).body.message).toMatch(/"m8" cannot be removed: only 1 answers/);
    members.pop();
  });
});

describe('a pre-shared token', () => {
  const proof = 'ab'.repeat(32);
  const token = () => createPresharedToken('worker', clock.nowMs() + hourMs);
  const orderOf = ({ secret, ...rest }: ReturnType<typeof token>) => ({
    ...rest,
    secretHash: secretHash(secret),
    proof,
  });
  const proofOf = async (id: string) =>
    (await http.call('GET', `/trimast/join?token=${id}`, { as: 'none' })).body.tokenProof;

  test('is registered by administrators only, repeatably, and admits a worker until it is revoked', async () => {
    const own = token();
    const text = formatJoinToken({ ...own, authority: 'a'.repeat(52) });
    for (const as of ['none', 'eve', 'node1'])
      expect((await post('tokens/preshared', orderOf(own), as)).status).toBe(403);
    expect(await proofOf(own.id)).toBeNull();
    for (const _ of [1, 2])
      expect((await post('tokens/preshared', orderOf(own), 'admin')).body.endsMs).toBe(own.endsMs);
    expect((await post('tokens/preshared', { ...orderOf(token()), id: own.id }, 'admin')).status).toBe(409);
    expect(await proofOf(own.id)).toBe(proof);
    expect((await http.call('GET', '/trimast/tokens')).text).not.toContain(proof);
    expect((await enrol(text, { name: 'early', address: '10.0.0.61' })).status).toBe(200);
    await http.call('DELETE', `/trimast/tokens/${own.id}`);
    expect([await proofOf(own.id), (await enrol(text)).status]).toEqual([null, 401]);
  });

  test.each([{ id: '../users' }, { role: 'root' }, { secretHash: '' }, { proof: 7 }, { endsMs: 1 }, { endsMs: 9e15 }])(
    'is refused with %j',
    async (change) =>
      expect((await post('tokens/preshared', { ...orderOf(token()), ...change }, 'admin')).status).toBe(400),
  );
});

describe('an external address', () => {
  test("of another master is in no worker's certificate, and is free again when that master is gone", async () => {
    const master = { name: 'm20', address: '10.0.0.20', externalAddress: '203.0.113.20', machineId: '' };
    expect((await post('join/master', { ...master, token: await tokenFor('master') })).status).toBe(200);
    members.push(member(20, master.name, master.address));
    const token = await tokenFor('worker');
    const worker = { name: 'w20', address: '10.0.0.62' };
    for (const change of [{ address: '203.0.113.20' }, { moreAddresses: ['203.0.113.20'] }])
      expect((await enrol(token, { ...worker, ...change })).body.message).toContain('belongs to master m20');
    const { certificate } = (await enrol(token, { ...worker, externalAddress: '203.0.113.20' })).body;
    expect(new X509Certificate(certificate).subjectAltName).toBe('DNS:w20, IP Address:10.0.0.62');
    const second = { ...master, name: 'm21', address: '10.0.0.63', token: await tokenFor('master') };
    expect((await post('join/master', second)).body.message).toContain('belongs to master m20');
    members.pop();
    expect((await enrol(token, { ...worker, address: '203.0.113.20' })).status).toBe(200);
  });

  test('is checked before a host joins', async () => {
    const request = { token: await tokenFor('worker'), address: ownHost, ports: [], greeting: 'g'.repeat(16) };
    const reach = async (address: string) =>
      (await post('join/reach', { ...request, external: { name: 'w', address } })).body;
    expect(await reach('203.0.113.64')).toMatchObject({ acceptsExternal: true });
    expect((await reach('10.96.0.1')).message).toContain("belongs to the cluster's Services");
  });
});

test('the reachability check reports a port on which the joining host does not respond, and refuses to probe port 22', async () => {
  const token = await tokenFor('worker');
  const ports = [10250];
  const reach = (greeting: string) => post('join/reach', { token, address: '127.0.0.1', ports, greeting });
  const closed = await reach('0123456789abcdef');
  expect(closed.body.problems).toEqual({ 10250: expect.any(String) });
  const forbidden = { token, address: '127.0.0.1', ports: [22], greeting: '0123456789abcdef' };
  expect((await post('join/reach', forbidden)).status).toBe(400);
});

test('a node is deleted once it is empty, and is not cordoned without force if it has a pod without a controller', async () => {
  await addNode('n1', '10.0.0.41', 'True');
  await api.client.create(resources.pods, pod('lonely', 'n1'));
  expect((await post('leave', { node: 'n1' }, 'eve')).status).toBe(403);
  expect((await post('leave', { node: 'alive' }, 'node1')).status).toBe(403);
  const asked = await post('leave', { node: 'n1' }, 'node1');
  expect(asked.body).toEqual({ done: false, pods: [], unmanaged: ['default/lonely'] });
  expect((await api.client.get<Node>(resources.nodes, { name: 'n1' })).spec?.unschedulable).toBeUndefined();
  expect((await post('leave', { node: 'n1', force: true }, 'node1')).body.done).toBe(false);
  expect((await api.client.get<Node>(resources.nodes, { name: 'n1' })).spec?.unschedulable).toBe(true);
  await api.client
    .delete(resources.pods, { namespace: 'default', name: 'lonely' }, { gracePeriodSeconds: 0 })
    .catch(() => undefined);
  expect((await post('leave', { node: 'n1' }, 'node1')).body.done).toBe(true);
  await expect(api.client.get(resources.nodes, { name: 'n1' })).rejects.toThrow('not found');
});
