/**
 * Runs the example clients of docs/integrate/grpc.md as users do, while breaking their connections. The test simulates
 * the pods and the Deployment's status.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type WebSocket, WebSocketServer } from 'ws';
import { type Destination, Road } from '../../../e2e/compat/clients/testing/road.ts';
import {
  nodeClient,
  type Prepared,
  prepareGo,
  prepareJava,
  preparePython,
  RunningClient,
} from '../../../e2e/compat/clients/testing/typed.ts';
import type { Deployment } from '../../api/generated/types/apps-v1.ts';
import { resources } from '../../api/types.ts';
import type { HttpResponse, StreamingProxy } from '../streaming-types.ts';
import { type HttpHarness, startHttpHarness } from '../testing/http-harness.ts';
import { pod } from '../testing/test-api.ts';

const examples = join(import.meta.dirname, '../../../examples/typed-grpc');
const namespace = 'default';
/** The timeout is long because Go and Maven, if enabled, must download their dependencies first. */
const timeout = 20 * 60_000;

const streaming: StreamingProxy = {
  async handleLog(_context, { metadata }, _request, response: HttpResponse) {
    (response as unknown as { end(text: string): void }).end(`hello from ${metadata?.name}\n`);
  },
  handleLogUpgrade: async () => undefined,
  async handleUpgrade(_context, _pod, _subresource, request, socket, head) {
    const server = new WebSocketServer({ noServer: true, handleProtocols: () => 'v5.channel.k8s.io' });
    const channel = await new Promise<WebSocket>((resolve) => server.handleUpgrade(request, socket, head, resolve));
    const [, ...words] = new URL(request.url!, 'http://x').searchParams.getAll('command');
    channel.send(Buffer.from(`\x01${words.join(' ')}\n`));
    channel.send(Buffer.from(`\x03${JSON.stringify({ status: 'Success' })}`));
    await new Promise((resolve) => channel.once('close', resolve));
  },
};

let http: HttpHarness;
let server: Destination;
let road: Road;
let port: number;
let token: string;
beforeAll(async () => {
  http = await startHttpHarness({ streaming });
  server = { host: '127.0.0.1', port: http.server.port };
  road = new Road(server);
  port = await road.listen();
  const account = await http.call('POST', '/api/v1/namespaces/default/serviceaccounts/default/token', { body: {} });
  token = account.body.status.token;
  await http.client.create({ group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterrolebindings' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'examples' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', name: 'default', namespace }],
  } as never);
});
afterAll(async () => {
  road.close();
  await http.stop();
});

const folderOf = (name: string) => join(http.pki.path, name);
const clients: Record<string, () => Prepared | Promise<Prepared>> = {
  node: () => nodeClient,
  python: () => preparePython(folderOf('python')),
  go: async () => prepareGo(folderOf('go'), await preparePython(folderOf('python'))),
  java: () => prepareJava(folderOf('java')),
};

test.for(Object.keys(clients))('the %s example client sees each change once', { timeout }, async (name, { skip }) => {
  const prepared = await clients[name]!();
  if ('missing' in prepared) return skip(prepared.missing);
  const manifest = join(http.pki.path, `${name}.json`);
  writeFileSync(manifest, readFileSync(join(examples, 'deployment.json'), 'utf8').replaceAll('typed', name));
  for (const one of [`${name}-1`, `${name}-2`]) {
    const made = pod(one, 'n1');
    made.metadata!.labels = { app: name };
    await http.client.create(resources.pods, made);
  }
  const ca = http.pki.files('admin').caFile;
  const args = [`localhost:${port}`, ca, token, manifest, join(examples, 'retries.json')];
  const client = new RunningClient(prepared, args, {});
  const revisions = await changeWhileBreaking(client, name);
  await client.ended;
  expect(client.revisions).toEqual(revisions);
  expect(client.output).toContain(`hello from ${name}-1\nrun in ${name}-1\nhello from ${name}-2\nrun in ${name}-2\n`);
  // A second run finds the Deployment available, and must not wait for a change.
  const again = new RunningClient(prepared, args, {});
  await again.ended;
  expect(again.output).toContain(`run in ${name}-2\n`);
});

test("the npm package's client sees each change once", async () => {
  const name = 'package';
  const kubeconfig = join(http.pki.path, 'kubeconfig');
  const cluster = { server: `https://localhost:${port}`, 'certificate-authority': http.pki.files('admin').caFile };
  const config = {
    'current-context': name,
    contexts: [{ name, context: { cluster: name, user: name } }],
    clusters: [{ name, cluster }],
    users: [{ name, user: { token } }],
  };
  writeFileSync(kubeconfig, JSON.stringify(config));
  const program = join(examples, '../client/main.mjs');
  const client = new RunningClient({ command: [process.execPath, program, name] }, [], { KUBECONFIG: kubeconfig });
  const revisions = await changeWhileBreaking(client, name, 1);
  await client.ended;
  // The first revision is the Deployment's creation.
  expect(client.revisions.slice(1)).toEqual(revisions);
});

/**
 * Changes the Deployment while breaking the client's connections. Resolves to the revisions of the changes, the last of
 * which makes the Deployment available.
 */
async function changeWhileBreaking(client: RunningClient, name: string, seenBefore = 0): Promise<string[]> {
  const key = { namespace, name };
  await expect.poll(() => http.find(resources.deployments, key)).toBeDefined();
  await expect.poll(() => client.revisions.length).toBeGreaterThanOrEqual(seenBefore);
  const revisions: string[] = [];
  const change = async (availableReplicas: number) => {
    const status = { replicas: 2, availableReplicas, observedGeneration: revisions.length };
    const changed = await http.client.patch<Deployment>(resources.deployments, key, 'merge', { status }, 'status');
    revisions.push(changed.metadata!.resourceVersion!);
  };
  for (let breaks = 0; breaks < 3; breaks++) {
    await change(0);
    await change(1);
    await expect.poll(() => client.revisions).toHaveLength(seenBefore + revisions.length);
    road.break();
    await change(0);
    await change(1);
    road.to = server;
  }
  await change(2);
  return revisions;
}
