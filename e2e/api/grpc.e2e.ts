/** Tests the gRPC APIs, mostly by running the example clients as users do, including during the loss of the leader. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { credentials, loadPackageDefinition } from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Deployment } from '../../src/api/generated/types/apps-v1.ts';
import { Road } from '../compat/clients/testing/road.ts';
import {
  nodeClient,
  type Prepared,
  prepareGo,
  prepareJava,
  preparePython,
  RunningClient,
} from '../compat/clients/testing/typed.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';

// biome-ignore lint/suspicious/noExplicitAny: what is loaded while the test runs has no types
type Any = any;

/** The first builds of the Go and Java clients, if they are enabled, take minutes. */
const prepareTimeoutMs = 20 * 60_000;
const deployments = '/apis/apps/v1/namespaces/default/deployments';
const cluster = new Cluster();

beforeAll(async () => {
  await cluster.up();
});

afterAll(async () => {
  await cluster.destroy();
});

const pki = (name: string) => join(cluster.dir, 'pki', name);
const masterAt = ({ address, ports }: Member) => ({ host: address, port: ports.api! });

describe('the example clients survive the loss of the leader', () => {
  const example = resolve(import.meta.dirname, '../../examples/typed-grpc');
  const folder = (name: string) => join(cluster.dir, 'clients', name);
  const clients: Record<string, () => Prepared | Promise<Prepared>> = {
    node: () => nodeClient,
    python: () => preparePython(folder('python')),
    go: async () => prepareGo(folder('go'), prepared.get('python')!),
    java: () => prepareJava(folder('java')),
  };
  const prepared = new Map<string, Prepared>();
  const running = new Map<string, RunningClient>();
  let road: Road;
  /** The revision before any client started. */
  let revision: string;

  const annotate = (step: string) => cluster.kubectl(`annotate deployments --all --overwrite step=${step}`);

  beforeAll(async () => {
    for (const [name, prepare] of Object.entries(clients)) prepared.set(name, await prepare());
    await cluster.kubectl(
      'create clusterrolebinding example --clusterrole=cluster-admin --serviceaccount=default:default',
    );
    const token = (await cluster.kubectl('create token default')).trim();
    const leader = await cluster.leader();
    road = new Road(masterAt(leader));
    const address = `localhost:${await road.listen()}`;
    revision = JSON.parse(await cluster.kubectl(`get --raw ${deployments}`)).metadata.resourceVersion;
    const text = readFileSync(join(example, 'deployment.json'), 'utf8').replace('busybox', 'trimast.local/busybox');
    for (const [name, program] of prepared) {
      if ('missing' in program) continue;
      const manifest = JSON.parse(text.replaceAll('typed', name));
      // Prevents the Deployments from becoming available before the leader is stopped.
      manifest.spec.minReadySeconds = 500;
      writeFileSync(join(cluster.dir, `${name}.json`), JSON.stringify(manifest));
      const args = [address, pki('ca.crt'), token, join(cluster.dir, `${name}.json`), join(example, 'retries.json')];
      running.set(name, new RunningClient(program, args, {}));
    }
    for (const [name, client] of running)
      await Promise.race([
        client.ended,
        waitFor(`a change that ${name} sees`, async () => client.revisions.length > 0),
      ]);
    const { members } = await cluster.status();
    road.to = masterAt(members.find(({ kind, name }) => kind === 'master' && name !== leader.name)!);
    const changes = annotate('while-it-ends').catch(() => undefined);
    await cluster.must('kill', leader.name);
    await changes;
    await annotate('after-its-end');
    for (const name of running.keys())
      await cluster.kubectl(`patch deployment ${name} -p {"spec":{"minReadySeconds":0}}`);
  }, prepareTimeoutMs);
  afterAll(async () => {
    road?.close();
    for (const client of running.values()) client.stop();
    await cluster.must('up');
  });

  test.for(Object.keys(clients))('%s', async (name, { skip }) => {
    const program = prepared.get(name)!;
    if ('missing' in program) return skip(program.missing);
    const client = running.get(name)!;
    await client.ended;
    const all = `watch=true&resourceVersion=${revision}&fieldSelector=metadata.name%3D${name}&timeoutSeconds=1`;
    const told = await cluster.kubectl(`get --raw ${deployments}?${all}`);
    const objects = told
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).object as Deployment);
    // Skips the first event, because the client sees the creation in the response to its own call, not in its watch.
    const end = objects.findIndex(({ status }) => status?.availableReplicas === 2);
    expect(client.revisions).toEqual(objects.slice(1, end + 1).map(({ metadata }) => metadata!.resourceVersion));
    expect(client.output.match(new RegExp(`^hello from ${name}-`, 'gm'))).toHaveLength(2);
    expect(client.output.match(new RegExp(`^run in ${name}-`, 'gm'))).toHaveLength(2);
  });
});

test('exec passes input and returns the exit code, and port forwarding reports a closed port', async () => {
  const { clusters } = JSON.parse(await cluster.kubectl('config view --raw -o json'));
  const address = new URL(clusters[0].cluster.server).host;
  const root = resolve(import.meta.dirname, '../..');
  const protos = loadSync('trimast/api/core/v1/core.proto', { includeDirs: [join(root, 'proto')] });
  const { core } = (loadPackageDefinition(protos) as Any).trimast.api;
  const [ca, cert, key] = ['ca.crt', 'admin.crt', 'admin.key'].map((name) => readFileSync(pki(name)));
  const options = { 'grpc.ssl_target_name_override': 'kubernetes' };
  const pods = new core.v1.CoreService(address, credentials.createSsl(ca!, key, cert), options);
  const running = pods.ExecInPod();
  const [name] = (await cluster.kubectl('get pods -l app=node -o name')).replace('pod/', '').split('\n');
  const command = ['sh', '-c', 'read who; echo "hello $who"; exit 4'];
  running.write({ start: { namespace: 'default', name, command, stdin: true } });
  running.end({ stdin: Buffer.from('Ünal\n') });
  const output = await running.toArray();
  expect(Buffer.concat(output.flatMap(({ stdout: piece }: Any) => piece ?? [])).toString()).toBe('hello Ünal\n');
  expect(output.at(-1)).toMatchObject({ exitCode: 4 });

  const refused = pods.ForwardPortOfPod();
  refused.end({ start: { namespace: 'default', name, port: 8081 } });
  await expect(refused.toArray()).rejects.toThrow('refused');
  pods.close();
});

test('the example client creates a Deployment and sees it become available', async () => {
  const master = (await cluster.status()).members.find((member) => member.kind === 'master')!;
  const { stdout } = await promisify(execFile)(process.execPath, [
    resolve(import.meta.dirname, '../../examples/grpc-client/main.ts'),
    ...['--address', `${master.address}:${master.ports.grpc}`],
    ...['--ca', pki('ca.crt'), '--cert', pki('admin.crt'), '--key', pki('admin.key')],
  ]);
  expect(stdout).toContain('available');
});
