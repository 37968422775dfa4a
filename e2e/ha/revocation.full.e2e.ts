/** Revokes users, nodes and masters in a cluster of three masters, with auditing enabled. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { create, toBinary } from '@bufbuild/protobuf';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { ExchangeRequestSchema } from '../../src/gen/trimast/raft/v1/raft_pb.ts';
import { userCertificate } from '../../src/pki/identities.ts';
import { PkiDirectory } from '../../src/pki/pki-directory.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { auditFlags, type Credential, credentialOfKubeconfig, Entrances, ownPage } from '../support/entrances.ts';

vi.setConfig({ testTimeout: 900_000 });

const cluster = new Cluster();
const ports = new Entrances(cluster);
const folder = mkdtempSync(join(tmpdir(), 'trimast-users-'));
const kubeconfig = join(folder, 'alice.kubeconfig');
const pods = '/api/v1/namespaces/default/pods';
const agentLog = '/containerLogs/default/shell/shell';

let masters: readonly Member[];
let worker: Member;
/** The requests that revoked identities made, kept so that `expectStillRevoked` can repeat them. */
const revoked: { member: Member; port: string; path: string; as: Credential }[] = [];
/**
 * Issued together with the revoked credentials but not revoked, to show that revocation is the only reason for a
 * rejection.
 */
let bystander: Credential;

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '1', ...auditFlags(folder));
  await cluster.kubectl('run shell --image=trimast.local/busybox --command -- sleep 3600');
  await cluster.kubectl('wait pod/shell --for=condition=Ready --timeout=120s');
  await findMembers();
  bystander = await issueAdministrator('bystander');
}, 600_000);
afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true });
});

async function findMembers(): Promise<void> {
  const members = await cluster.members();
  masters = members.filter(({ kind }) => kind === 'master');
  worker = members.find(({ name }) => name === 'worker-1')!;
}

async function issueAdministrator(name: string): Promise<Credential> {
  await new PkiDirectory(join(cluster.dir, 'pki')).ensure(name, userCertificate(name, ['system:masters']));
  const credential = ports.identity(name);
  // Removes the files, because the cluster's certificate renewal would otherwise manage them.
  for (const suffix of ['crt', 'key']) rmSync(join(cluster.dir, 'pki', `${name}.${suffix}`));
  return credential;
}

async function answers(code: number, member: Member, port: string, path: string, as: Credential): Promise<void> {
  await waitFor(`${code} for ${path} from ${member.name}`, async () => {
    const response = await ports.open(member, port, path, as);
    response.destroy();
    return response.statusCode === code;
  });
}

async function allAnswer(code: number, path: string, as: Credential): Promise<void> {
  await Promise.all(masters.map((master) => answers(code, master, 'api', path, as)));
}

/**
 * Checks that every revoked identity is still rejected. Does not retry, because a revoked identity must never be
 * served, even briefly.
 */
async function expectStillRevoked(): Promise<void> {
  await allAnswer(200, pods, bystander);
  await answers(200, worker, 'https', '/healthz', bystander);
  for (const { member, port, path, as } of revoked) {
    const response = await ports.open(member, port, path, as);
    response.destroy();
    expect(response.statusCode, `${path} at ${member.name}`).toBe(401);
  }
}

async function startStream(member: Member, port: string, path: string, as: Credential) {
  const response = await ports.open(member, port, path, as);
  expect(response.statusCode).toBe(200);
  response.on('error', () => undefined).resume();
  return { ended: new Promise((resolve) => response.once('close', resolve)) };
}

async function startExec({ address, ports: { api } }: Member) {
  const command = ['exec', 'shell', '--', 'sh', '-c', 'echo started; sleep 3600'];
  const child = spawn('kubectl', ['--kubeconfig', kubeconfig, '--server', `https://${address}:${api}`, ...command]);
  onTestFinished(() => void child.kill());
  const ended = once(child, 'close');
  await once(child.stdout, 'data');
  return { ended };
}

/**
 * Revokes the user, and waits until the streams have ended and each of `requests` gets a 401. Prints how long that
 * took.
 */
async function revoke(name: string, streams: readonly { ended: Promise<unknown> }[], requests: typeof revoked) {
  await Promise.all(requests.map(({ member, port, path, as }) => answers(200, member, port, path, as)));
  const startedMs = performance.now();
  const call = { ...bystander, method: 'DELETE' };
  expect((await ports.ask(masters[0]!, 'api', `/trimast/users/${name}?force=true`, call)).code).toBe(200);
  const refusals = requests.map(({ member, port, path, as }) => answers(401, member, port, path, as));
  await Promise.all([...streams.map(({ ended }) => ended), ...refusals]);
  console.log(`${name} was refused everywhere ${Math.round(performance.now() - startedMs)} ms after the revocation`);
  revoked.push(...requests);
}

/** Sends a Raft Hello with this certificate, as a new member that claims a newer configuration. */
async function callRaft(master: Member, as: Credential): Promise<string> {
  const { clusterId, memberId } = JSON.parse(readFileSync(join(cluster.dir, 'config', `${master.name}.json`), 'utf8'));
  const speaker = { from: 99n, name: 'guest', address: `${master.address}:1`, configurationIndex: 1_000_000_000n };
  const value = { clusterId, to: BigInt(memberId), protocolVersion: 2, ...speaker };
  const hello = toBinary(ExchangeRequestSchema, create(ExchangeRequestSchema, { message: { case: 'hello', value } }));
  const { status, message, isClosed } = await ports.grpc(
    master,
    'raft',
    '/trimast.raft.v1.RaftService/Exchange',
    hello,
    as,
  );
  return status === undefined && !isClosed ? 'welcome' : message;
}

test('a revoked user loses a watch, an exec, a dashboard session and a registry token on every master', async () => {
  await cluster.must('user', 'add', 'alice', '--role', 'edit', '-n', 'default', '--ttl', '1h', '--file', kubeconfig);
  const alice = credentialOfKubeconfig(kubeconfig);
  const first = masters[0]!;
  const { code } = JSON.parse((await ports.ask(first, 'api', '/ui/codes', { ...alice, method: 'POST' })).text);
  const signIn = { method: 'POST', headers: ownPage, body: JSON.stringify({ code }) };
  const { headers } = await ports.ask(first, 'api', '/ui/session', signIn);
  const tab = { headers: { ...ownPage, cookie: headers['set-cookie']!.map((one) => one.split(';')[0]).join('; ') } };
  const { token } = JSON.parse((await ports.ask(first, 'api', '/v2/token', alice)).text);
  const watch = `${pods}?watch=true`;
  const streams = await Promise.all(
    masters.flatMap((master) => [
      startStream(master, 'api', watch, alice),
      startStream(master, 'api', watch, tab),
      startExec(master),
    ]),
  );
  const requests = masters.flatMap((member) => [
    { member, port: 'api', path: watch, as: alice },
    { member, port: 'api', path: '/ui/session', as: tab },
    { member, port: 'api', path: '/v2/', as: { headers: { authorization: `Bearer ${token}` } } },
  ]);
  await revoke('alice', streams, requests);
  const upgrade = { ...alice, method: 'POST', headers: { connection: 'Upgrade', upgrade: 'SPDY/3.1' } };
  for (const member of masters)
    revoked.push({ member, port: 'api', path: `${pods}/shell/exec?command=true&stdout=true`, as: upgrade });
  expect(await cluster.must('user', 'list')).toMatch(/alice +Revoked +edit +default/);
});

test("a revoked administrator loses access to the agent's port, including an open log stream", async () => {
  const root = await issueAdministrator('root');
  const log = await startStream(worker, 'https', `${agentLog}?follow=true`, root);
  await revoke('root', [log], [{ member: worker, port: 'https', path: agentLog, as: root }]);
});

test("the audit log records the scheduler's binding, the agent's calls and registry calls", () => {
  const log = readFileSync(join(folder, 'audit.log'), 'utf8');
  expect(log).toMatch(/pods\/shell\/binding","verb":"create","user":\{"username":"system:/);
  expect(log).toMatch(/pods\/shell\/status","verb":"\w+","user":\{"username":"system:node:worker-1"/);
  expect(log).toMatch(/\/v2\/token","verb":"get","user":\{"username":"alice"/);
  expect(log).toMatch(/certificates\/report","verb":"post","user":\{"username":"system:node:worker-1"/);
});

test('revocations survive a restart of all masters and of the agent', async () => {
  await cluster.must('restart', 'all-masters');
  await cluster.must('restart', worker.name);
  await expectStillRevoked();
});

test('a removed master is rejected by the API, Raft and agents, and a new master with the same name can be added', async () => {
  const { name } = masters.at(-1)!;
  const identity = ports.identity(name);
  const raftSays = async (text: string, as: Credential) => {
    for (const master of masters.filter((one) => one.name !== name))
      await waitFor(`"${text}" from ${master.name}`, async () => (await callRaft(master, as)).includes(text));
  };
  await raftSays('welcome', identity);
  const log = await startStream(worker, 'https', `${agentLog}?follow=true`, identity);

  await cluster.must('member', 'remove', name);
  await findMembers();
  await allAnswer(401, pods, identity);
  await log.ended;
  await answers(401, worker, 'https', agentLog, identity);
  await raftSays('belongs to a removed master', identity);

  await cluster.must('member', 'add', name);
  await findMembers();
  await allAnswer(200, pods, ports.identity(name));
  await answers(200, worker, 'https', agentLog, ports.identity(name));
  await raftSays('welcome', ports.identity(name));
});

test('revoked users stay rejected after a CA replacement, and so does a removed node until it gets a new certificate', async () => {
  const identity = ports.identity('worker-1');
  expect((await cluster.trimast('node', 'remove', 'worker-1')).stderr).toContain('is Ready');
  await cluster.must('node', 'remove', 'worker-1', '--force');
  await allAnswer(401, '/api', identity);
  await cluster.must('certs', 'authority', 'replace', '--keep-old');
  await allAnswer(401, '/api', identity);
  expect(ports.pki('worker-1.crt')).toEqual(identity.cert);
  expect(await cluster.kubectl('get nodes -o name')).toBe('');
  await cluster.must('pki', 'renew');
  await waitFor('the node', async () => (await cluster.kubectl('get nodes -o name')) !== '', 120_000);
  await expectStillRevoked();
});
