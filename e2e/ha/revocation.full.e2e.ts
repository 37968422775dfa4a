/** Users, nodes and masters are taken out of a cluster of three masters, with audit on. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const folder = mkdtempSync(join(tmpdir(), 'trimast-users-'));
const kubeconfig = join(folder, 'alice.kubeconfig');
const pods = '/api/v1/namespaces/default/pods';
const ownPage = { 'sec-fetch-site': 'same-origin', 'sec-fetch-dest': 'empty' };

beforeAll(async () => {
  const policy = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nomitStages: [RequestReceived]\nrules: [{level: Metadata}]';
  writeFileSync(join(folder, 'policy.yaml'), policy);
  const config = join(folder, 'api.json');
  writeFileSync(config, JSON.stringify({ audit: { policyFile: 'policy.yaml', log: { path: 'audit.log' } } }));
  await cluster.up('--masters', '3', '--workers', '1', '--apiserver-config', config);
  await cluster.kubectl('run shell --image=trimast.local/busybox --command -- sleep 3600');
  await cluster.kubectl('wait pod/shell --for=condition=Ready --timeout=120s');
}, 600_000);
afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true });
});

interface Asking {
  readonly cert?: Buffer;
  readonly key?: Buffer;
  readonly method?: string;
  readonly headers?: Record<string, string>;
}

const pki = (file: string) => readFileSync(join(cluster.dir, 'pki', file));
const identityOf = (name: string) => ({ cert: pki(`${name}.crt`), key: pki(`${name}.key`) });
const masters = async () => (await cluster.members()).filter(({ kind }) => kind === 'master');

async function ask({ address, ports }: Member, path: string, asking: Asking, body?: object) {
  const outgoing = request({ host: address, port: ports.api, path, ca: pki('ca.crt'), agent: false, ...asking });
  const [response] = (await once(outgoing.end(body && JSON.stringify(body)), 'response')) as [IncomingMessage];
  return { code: response.statusCode, headers: response.headers, text: await text(response) };
}

async function allAnswer(code: number, path: string, asking: Asking): Promise<void> {
  for (const master of await masters())
    await waitFor(
      `${code} for ${path} from ${master.name}`,
      async () => (await ask(master, path, asking)).code === code,
    );
}

/** Resolves once kubectl has printed something. */
async function startStream(...args: string[]) {
  const child = spawn('kubectl', ['--kubeconfig', kubeconfig, ...args]);
  onTestFinished(() => void child.kill());
  const ended = once(child, 'close');
  await once(child.stdout, 'data');
  return { ended };
}

test('a revoked user loses a watch, an exec, a dashboard session and a registry token, for good', {
  timeout: 600_000,
}, async () => {
  await cluster.must('user', 'add', 'alice', '--role', 'edit', '-n', 'default', '--ttl', '1h', '--file', kubeconfig);
  const field = (name: string) =>
    Buffer.from(readFileSync(kubeconfig, 'utf8').split(`${name}: `)[1]!.split('\n')[0]!, 'base64');
  const alice = { cert: field('client-certificate-data'), key: field('client-key-data') };
  const [first] = await masters();
  const { code } = JSON.parse((await ask(first!, '/ui/codes', { ...alice, method: 'POST' })).text);
  const { headers } = await ask(first!, '/ui/session', { method: 'POST', headers: ownPage }, { code });
  const cookie = headers['set-cookie']!.map((one) => one.split(';')[0]).join('; ');
  const { token } = JSON.parse((await ask(first!, '/v2/token', alice)).text);
  const everywhere = async (wanted: number) => {
    await allAnswer(wanted, pods, alice);
    await allAnswer(wanted, pods, { headers: { ...ownPage, cookie } });
    await allAnswer(wanted, '/v2/', { headers: { authorization: `Bearer ${token}` } });
  };
  await everywhere(200);
  const watch = await startStream('get', '--raw', `${pods}?watch=true`);
  const exec = await startStream('exec', 'shell', '--', 'sh', '-c', 'echo started; sleep 3600');

  await cluster.must('user', 'revoke', 'alice');
  await Promise.all([watch.ended, exec.ended]);
  await everywhere(401);
  expect(await cluster.must('user', 'list')).toMatch(/alice +Revoked +edit +default/);
  await cluster.must('restart', first!.name);
  await everywhere(401);
});

test("the audit log has the scheduler's binding, the agent's calls and the registry's", () => {
  const log = readFileSync(join(folder, 'audit.log'), 'utf8');
  expect(log).toMatch(/pods\/shell\/binding","verb":"create","user":\{"username":"system:/);
  expect(log).toMatch(/pods\/shell\/status","verb":"\w+","user":\{"username":"system:node:worker-1"/);
  expect(log).toMatch(/\/v2\/token","verb":"get","user":\{"username":"alice"/);
  expect(log).toMatch(/certificates\/report","verb":"post","user":\{"username":"system:node:worker-1"/);
});

test('a removed master is refused, and one of the same name can be added', { timeout: 600_000 }, async () => {
  const { name } = (await masters()).at(-1)!;
  const identity = identityOf(name);
  await cluster.must('member', 'remove', name);
  await allAnswer(401, pods, identity);
  await cluster.must('member', 'add', name);
  await allAnswer(200, pods, identityOf(name));
});

test('a removed node stays out, also after the CA was replaced, until it has a new certificate', {
  timeout: 900_000,
}, async () => {
  const identity = identityOf('worker-1');
  expect((await cluster.trimast('node', 'remove', 'worker-1')).stderr).toContain('is Ready');
  await cluster.must('node', 'remove', 'worker-1', '--force');
  await allAnswer(401, '/api', identity);
  await cluster.must('certs', 'authority', 'replace', '--keep-old');
  await allAnswer(401, '/api', identity);
  expect(pki('worker-1.crt')).toEqual(identity.cert);
  expect(await cluster.kubectl('get nodes -o name')).toBe('');
  await cluster.must('pki', 'renew');
  await waitFor('the node', async () => (await cluster.kubectl('get nodes -o name')) !== '', 120_000);
});
