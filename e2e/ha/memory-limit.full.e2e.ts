/** Runs masters under a cgroup memory limit, as with systemd's MemoryMax, and fills the store with large values. */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { LimitedMasters } from '../support/limited-masters.ts';
import { connect } from '../support/writer.ts';

const mib = 2 ** 20;
const limitBytes = 768 * mib;
const quotaBytes = 64 * mib;
const valueBytes = mib / 2;
const timeoutMs = 120_000;

const cluster = new Cluster();
let masters: LimitedMasters;
let client: HttpClient;
let count = 0;

const randomData = () => ({ value: randomBytes(valueBytes * 0.75).toString('base64') });
const keyOf = (index: number) => ({ namespace: 'default', name: `large-${index}` });

function create(): Promise<ConfigMap> {
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata: keyOf(count++), data: randomData() } as const;
  return client.create<ConfigMap>(resources.configMaps, object);
}

beforeAll(async () => {
  await cluster.up('--workers', '0');
  client = connect(cluster.kubeconfig);
  masters = await LimitedMasters.of(cluster, limitBytes);
});

afterAll(async () => {
  client?.close();
  await cluster.destroy();
  masters?.removeCgroups();
});

test('writes are refused before memory runs out', async () => {
  let failure: unknown;
  while (!String(failure).includes('space is used up') && count < limitBytes / valueBytes)
    failure = await create().then(() => undefined, String);
  expect(failure).toContain(`of the ${quotaBytes}`);
  masters.expectAllAlive();
});

test('after deletions, large writes succeed again, and a follower that missed 200 MiB of them catches up', {
  timeout: 400_000,
}, async () => {
  for (let index = 60; index < 85; index++) await client.delete(resources.configMaps, keyOf(index));
  const leader = await cluster.leader();
  const behind = masters.services.findIndex(({ name }) => name !== leader.name);
  const { address, ports } = (await cluster.status()).members.find(
    ({ name }) => name === masters.services[behind]!.name,
  )!;
  masters.processes[behind]!.kill('SIGSTOP');
  for (let bytes = 0; bytes < 200 * mib; bytes += valueBytes)
    await waitFor(
      'an update',
      () => client.patch(resources.configMaps, keyOf(50), 'merge', { data: randomData() }),
      timeoutMs,
    );
  masters.processes[behind]!.kill('SIGCONT');
  const server = `--server=https://${address}:${ports.api}`;
  await waitFor('a linearizable read on the follower', () => cluster.kubectl(`${server} get namespaces`), timeoutMs);
  masters.expectAllAlive();
});

test('masters whose store exceeds storeQuotaBytes start, refuse creates and accept deletes', async () => {
  for (const { configFile } of masters.services)
    writeFileSync(
      configFile,
      JSON.stringify({ ...JSON.parse(readFileSync(configFile, 'utf8')), storeQuotaBytes: 32 * mib }),
    );
  await masters.restart();
  await expect.poll(() => create().catch(String)).toContain(`of the ${32 * mib}`);
  await client.delete(resources.configMaps, keyOf(50));
  masters.expectAllAlive();
});
