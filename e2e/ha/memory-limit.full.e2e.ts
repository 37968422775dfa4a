/** Masters under a cgroup memory limit, as with systemd's MemoryMax, and a store full of large values. */
import type { ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { type MasterService, masterServices } from '../support/master-service.ts';
import { connect } from '../support/writer.ts';

const mib = 2 ** 20;
const limitBytes = 768 * mib;
const quotaBytes = 64 * mib;
const valueBytes = mib / 2;
const timeoutMs = 120_000;
const isV2 = existsSync('/sys/fs/cgroup/cgroup.controllers');
const cgroupOf = (name: string) => join('/sys/fs/cgroup', isV2 ? '' : 'memory', `e2e-${process.pid}-${name}`);

const cluster = new Cluster();
let masters: MasterService[] = [];
let processes: ChildProcess[] = [];
let client: HttpClient;
let count = 0;

async function restartAll(): Promise<void> {
  for (const { name } of masters) await cluster.must('kill', name);
  processes = masters.map(({ name, start }) =>
    start(['sh', '-c', 'echo $$ >"$0/cgroup.procs" && exec "$@"', cgroupOf(name)]),
  );
  await waitFor('the API', () => cluster.kubectl('get namespaces'), timeoutMs);
}

const randomData = () => ({ value: randomBytes(valueBytes * 0.75).toString('base64') });
const keyOf = (index: number) => ({ namespace: 'default', name: `large-${index}` });

function create(): Promise<ConfigMap> {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: keyOf(count++), data: randomData() } as const;
  return client.create<ConfigMap>(resources.configMaps, object);
}

function expectAllAlive(): void {
  expect(processes.map(({ exitCode, signalCode }) => exitCode ?? signalCode)).toEqual([null, null, null]);
  const peaks = processes.map(({ pid }) => /VmHWM:\s+(.*)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
  console.log(`peak resident memory: ${peaks.join(', ')}`);
}

beforeAll(async () => {
  await cluster.up('--workers', '0');
  masters = await masterServices(cluster);
  client = connect(cluster.kubeconfig);
  for (const { name } of masters) {
    mkdirSync(cgroupOf(name));
    writeFileSync(join(cgroupOf(name), isV2 ? 'memory.max' : 'memory.limit_in_bytes'), String(limitBytes));
  }
  await restartAll();
});

afterAll(async () => {
  client?.close();
  await cluster.destroy();
  for (const { name } of masters) rmdirSync(cgroupOf(name));
});

test('writes are refused before memory runs out', async () => {
  let failure: unknown;
  while (!String(failure).includes('space is used up') && count < limitBytes / valueBytes)
    failure = await create().then(() => undefined, String);
  expect(failure).toContain(`of the ${quotaBytes}`);
  expectAllAlive();
});

test('deletions make room, and a follower that missed many large writes catches up', {
  timeout: 400_000,
}, async () => {
  for (let index = 60; index < 85; index++) await client.delete(resources.configMaps, keyOf(index));
  const leader = await cluster.leader();
  const behind = masters.findIndex(({ name }) => name !== leader.name);
  const { address, ports } = (await cluster.status()).members.find(({ name }) => name === masters[behind]!.name)!;
  processes[behind]!.kill('SIGSTOP');
  for (let bytes = 0; bytes < 200 * mib; bytes += valueBytes)
    await waitFor(
      'an update',
      () => client.patch(resources.configMaps, keyOf(50), 'merge', { data: randomData() }),
      timeoutMs,
    );
  processes[behind]!.kill('SIGCONT');
  const server = `--server=https://${address}:${ports.api}`;
  await waitFor('a linearizable read on the follower', () => cluster.kubectl(`${server} get namespaces`), timeoutMs);
  expectAllAlive();
});

test('masters whose store exceeds storeQuotaBytes start, serve reads and refuse writes', async () => {
  for (const { configFile } of masters)
    writeFileSync(
      configFile,
      JSON.stringify({ ...JSON.parse(readFileSync(configFile, 'utf8')), storeQuotaBytes: 32 * mib }),
    );
  await restartAll();
  await expect.poll(() => create().catch(String)).toContain(`of the ${32 * mib}`);
  await client.delete(resources.configMaps, keyOf(50));
  expectAllAlive();
});
