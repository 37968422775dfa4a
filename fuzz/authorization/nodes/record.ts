/**
 * Starts a real kube-apiserver and etcd on loopback, sends them a node's requests, and writes the status codes to
 * `kube.json.gz` for `nodes.test.ts`.
 *
 *   node fuzz/authorization/nodes/record.ts KUBE_APISERVER ETCD
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { freePort } from '../../../src/lib/testing/free-port.ts';
import { createPki } from '../../in-process.ts';
import { NodeClient, type Recording } from './client.ts';
import { requestsOf } from './requests.ts';

const startSeconds = 300;
/** Gives the node authorizer's informers time to see the new objects. */
const settleMs = 5_000;
/** Without these feature gates, the server would drop some volume types. */
const gates = 'ImageVolume=true,ClusterTrustBundle=true,ClusterTrustBundleProjection=true,PodCertificateRequest=true';

const [apiServer, etcd] = process.argv.slice(2);
if (!apiServer || !etcd) throw new Error('usage: record.ts KUBE_APISERVER ETCD');
const folder = mkdtempSync(join(tmpdir(), 'trimast-nodes-'));
const logFile = join(folder, 'log');
const children: ChildProcess[] = [];

function start(program: string, flags: Record<string, string | number>): void {
  const log = openSync(logFile, 'a');
  const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  children.push(spawn(program, args, { stdio: ['ignore', log, log] }));
}

async function waitUntilReady(client: NodeClient): Promise<void> {
  for (let second = 0; second < startSeconds && children.every(({ exitCode }) => exitCode === null); second++) {
    const last = '/apis/rbac.authorization.k8s.io/v1/namespaces/kube-public/rolebindings';
    if ((await client.get(last).catch(() => undefined))?.items?.length > 0) return;
    await delay(1_000);
  }
  throw new Error(`the server did not start:\n${readFileSync(logFile, 'utf8').slice(-2_000)}`);
}

try {
  const pki = await createPki(folder);
  const [port, clientPort, peerPort] = [
    await freePort('127.0.0.1'),
    await freePort('127.0.0.1'),
    await freePort('127.0.0.1'),
  ];
  const [clients, peers] = [`http://127.0.0.1:${clientPort}`, `http://127.0.0.1:${peerPort}`];
  start(etcd, {
    ...{ 'data-dir': join(folder, 'etcd'), 'listen-client-urls': clients, 'advertise-client-urls': clients },
    ...{ 'listen-peer-urls': peers, 'initial-advertise-peer-urls': peers, 'initial-cluster': `default=${peers}` },
  });
  const accountKeyFile = join(folder, 'accounts.key');
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  writeFileSync(accountKeyFile, privateKey.export({ type: 'pkcs1', format: 'pem' }));
  const { caFile, certFile, keyFile } = pki.files('master');
  start(apiServer, {
    ...{ 'etcd-servers': clients, 'bind-address': '127.0.0.1', 'advertise-address': '127.0.0.1', 'secure-port': port },
    ...{ 'client-ca-file': caFile, 'tls-cert-file': certFile, 'tls-private-key-file': keyFile },
    'endpoint-reconciler-type': 'none',
    'service-cluster-ip-range': '10.96.0.0/16',
    'service-account-issuer': 'https://kubernetes.default.svc.cluster.local',
    'service-account-key-file': accountKeyFile,
    'service-account-signing-key-file': accountKeyFile,
    'authorization-mode': 'Node,RBAC',
    'enable-admission-plugins': 'NodeRestriction',
    'feature-gates': gates,
  });
  const client = await NodeClient.connect(port, pki);
  await waitUntilReady(client);
  const [served, stored] = [await client.discover(), await client.fill()];
  await delay(settleMs);
  const codes = await client.ask(requestsOf(served, stored));
  const recording: Recording = { version: (await client.get('/version')).gitVersion, served, codes };
  writeFileSync(new URL('./kube.json.gz', import.meta.url), gzipSync(JSON.stringify(recording), { level: 9 }));
  console.log(
    `${recording.version}: ${Object.keys(codes).length} requests, ${served.length} resources and subresources`,
  );
  client.close();
} finally {
  for (const child of children) if (child.kill('SIGKILL')) await once(child, 'exit');
  rmSync(folder, { recursive: true });
}
