/**
 * Tests masters under faults such as kills, partitions, erased disks and cloning. Acknowledged writes must survive, and
 * killing masters must not disturb pods.
 */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap, Pod } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { HttpsTransport } from '../../src/client/https-transport.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { longestGapMs } from '../support/gaps.ts';
import { chaosTarget, cutOff, withdrawnMasters } from '../support/master-faults.ts';
import { connect, SteadyWriter } from '../support/writer.ts';
import { WrittenMaster } from '../support/written-master.ts';

const cluster = new Cluster();

const deployment = (replicas: number) => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: steady }
spec:
  replicas: ${replicas}
  selector: { matchLabels: { app: steady } }
  template:
    metadata: { labels: { app: steady } }
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{ name: main, image: trimast.local/busybox, command: [sleep, infinity] }]
`;

async function runningContainers(): Promise<string[]> {
  const { items } = await cluster.json<{ items: Pod[] }>('get pods -l app=steady');
  return items
    .flatMap((pod) => pod.status?.containerStatuses ?? [])
    .map((status) => `${status.containerID} ${status.restartCount}`)
    .sort();
}

async function replicasAreIdentical(): Promise<void> {
  await waitFor('identical state on all masters', async () => {
    const masters = (await cluster.members()).filter((member) => member.kind === 'master');
    const states = new Set(masters.map((member) => `${member.appliedRevision} ${member.stateHash}`));
    return masters.every((member) => member.stateHash !== undefined) && states.size === 1;
  });
}

beforeAll(async () => {
  await cluster.up();
  await cluster.kubectl('apply -f -', deployment(6));
  await cluster.kubectl('rollout status deployment/steady --timeout=60s');
});

afterAll(async () => {
  await cluster.destroy();
});

test('every master serves reads, writes and watches, whether or not it is the leader', async () => {
  const masters = (await cluster.members()).filter((member) => member.kind === 'master');
  const access = loadKubeconfig(cluster.kubeconfig);
  const clients = masters.map(
    ({ address, ports }) => new HttpClient({ ...access, server: `https://${address}:${ports.api}` }),
  );
  const controller = new AbortController();
  try {
    const { resourceVersion } = await clients[0]!.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
    const seen = clients.map(async (client) => {
      const names: string[] = [];
      const options = { namespace: 'default', resourceVersion, signal: controller.signal };
      for await (const event of client.watch<ConfigMap>(resources.configMaps, options)) {
        if (event.type === 'ADDED') names.push(event.object.metadata!.name!);
        if (names.length === clients.length) break;
      }
      return names;
    });
    for (const [index, client] of clients.entries()) {
      const name = `written-to-${masters[index]!.name}`;
      await client.create<ConfigMap>(resources.configMaps, {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { namespace: 'default', name },
      });
      // A read without a resourceVersion is linearizable, so every master must return the new object without a retry.
      for (const other of clients) await other.get(resources.configMaps, { namespace: 'default', name });
    }
    const expected = masters.map((master) => `written-to-${master.name}`);
    expect(await Promise.all(seen)).toEqual(clients.map(() => expected));
  } finally {
    controller.abort();
    for (const client of clients) client.close();
  }
});

test('a master that is cut off from its peers ends its watches and leaves the endpoints of the Service "kubernetes" until it is back', async () => {
  const { name, address, ports } = await cluster.leader();
  const target = chaosTarget(cluster);
  const client = new HttpClient({ ...loadKubeconfig(cluster.kubeconfig), server: `https://${address}:${ports.api}` });
  const watch = () => client.transport.stream({ method: 'GET', path: '/api/v1/namespaces?watch=true' });
  try {
    const open = await watch();
    await cutOff(target, name);
    await finished(open.resume());
    await expect(watch()).rejects.toMatchObject({ code: 503 });
    await waitFor('its endpoint to be withdrawn', async () => (await withdrawnMasters(cluster)).join() === address);
  } finally {
    await target.block([]);
    target.close();
    client.close();
  }
  await waitFor('its endpoint to be restored', async () => (await withdrawnMasters(cluster)).length === 0);
});

test('after SIGKILL of the leader under 100 writes/s, no acknowledged write is lost, writes resume and pods are untouched', async () => {
  const containers = await runningContainers();
  const writer = new SteadyWriter(cluster.kubeconfig, 'default', 'kill-leader', 100);
  const client = connect(cluster.kubeconfig);
  try {
    await waitFor('the first writes', async () => writer.history.acknowledged.length > 100);
    for (let kill = 0; kill < 3; kill++) {
      await cluster.must('kill', 'leader');
      const mark = writer.history.acknowledged.length;
      await waitFor('writes after the kill', async () => writer.history.acknowledged.length > mark + 100);
      await cluster.up();
    }
    const history = await writer.stop();
    const { items } = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
    const present = new Set(items.map((item) => item.metadata?.name));
    expect(history.acknowledged.filter((name) => !present.has(name))).toEqual([]);
    console.log(`leader kills: longest write gap ${Math.round(longestGapMs(history.acknowledgedAtMs))} ms`);
    expect(await runningContainers()).toEqual(containers);
    await cluster.kubectl('scale deployment/steady --replicas=8');
    await cluster.kubectl('rollout status deployment/steady --timeout=60s');
  } finally {
    await writer.stop();
    client.close();
  }
});

test('after SIGKILL of all masters and "trimast up", the state is intact, revisions keep increasing and pods are untouched', async () => {
  const before = await cluster.json<{ metadata: { uid: string; resourceVersion: string } }>('get deployment steady');
  const containers = await runningContainers();
  const revision = Math.max(...(await cluster.members()).map((member) => member.appliedRevision ?? 0));
  await cluster.must('kill', 'all-masters');
  await cluster.up();
  const after = await cluster.json<{ metadata: { uid: string; resourceVersion: string } }>('get deployment steady');
  expect(after.metadata.uid).toBe(before.metadata.uid);
  const created = JSON.parse(
    await cluster.kubectl('create -f - -o json', 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: later}\n'),
  );
  expect(Number(created.metadata.resourceVersion)).toBeGreaterThan(revision);
  expect(await runningContainers()).toEqual(containers);
  await replicasAreIdentical();
});

test('a master that missed 10,000 writes catches up to byte-identical state', async () => {
  const follower = (await cluster.members()).find((member) => member.kind === 'master' && !member.leader)!;
  await cluster.must('stop', follower.name);
  const client = connect(cluster.kubeconfig);
  try {
    await client.create(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'many' } });
    for (let batch = 0; batch < 100; batch++) {
      await Promise.all(
        Array.from({ length: 100 }, (_, i) =>
          client.create<ConfigMap>(resources.configMaps, {
            apiVersion: 'v1',
            kind: 'ConfigMap',
            metadata: { namespace: 'many', name: `m-${batch}-${i}` },
            data: { payload: 'x'.repeat(200) },
          }),
        ),
      );
    }
  } finally {
    client.close();
  }
  await cluster.must('start', follower.name);
  await replicasAreIdentical();
});

/** Overrides that leave `join` and `found` unset, as in a hand-written master configuration. */
const asWritten = { join: undefined, found: undefined };

async function written(): Promise<WrittenMaster[]> {
  const masters = (await cluster.members()).filter(({ kind }) => kind === 'master');
  return Promise.all(masters.map(({ name }) => WrittenMaster.of(cluster, name)));
}

const loseDisk = (master: WrittenMaster) => rmSync(join(cluster.dir, 'data', master.name), { recursive: true });

async function allVote(): Promise<void> {
  const vote = async () => {
    const masters = (await cluster.members()).filter(({ kind }) => kind === 'master') as { role?: string }[];
    return masters.every(({ role }) => role === 'leader' || role === 'follower');
  };
  await waitFor('all masters to vote', vote, 120_000);
  await replicasAreIdentical();
}

const problemOf = async (name: string): Promise<string> =>
  ((await cluster.members()).find((member) => member.name === name) as { problem?: string }).problem ?? '';

test('acknowledged writes survive a stopped master, a lost disk and a power failure without operator action', async () => {
  const containers = await runningContainers();
  const [one, two, three] = await written();
  await cluster.must('stop', three!.name);
  await cluster.kubectl('create configmap acknowledged-by-two');
  await cluster.must('kill', 'all-masters');
  loseDisk(two!);
  for (const master of [two!, three!, one!]) await master.start(asWritten);
  await allVote();
  await cluster.kubectl('get configmap acknowledged-by-two');
  expect(await runningContainers()).toEqual(containers);
});

test('two of three masters that restart with empty disks do not start an empty cluster, and "trimast recover" restores the data', async () => {
  const containers = await runningContainers();
  const [one, two, three] = await written();
  await cluster.must('kill', 'all-masters');
  for (const master of [one!, two!]) {
    loseDisk(master);
    await master.start(asWritten);
  }
  for (const { name } of [one!, two!])
    await waitFor('it to say for whom it waits', async () =>
      (await problemOf(name)).includes(`waits for ${three!.name}`),
    );
  await three!.start(asWritten);
  for (const { name } of [one!, two!])
    await waitFor('it to name the way out', async () => (await problemOf(name)).includes('trimast recover'));
  for (const { name } of [one!, two!]) await cluster.must('stop', name);
  await cluster.must('recover', '--yes');
  await allVote();
  await cluster.kubectl('get configmap acknowledged-by-two');
  expect(await runningContainers()).toEqual(containers);
});

test('a clone of a master stays out of the cluster and the original keeps serving, also across restarts', async () => {
  const { name, address } = (await cluster.members()).find((member) => member.kind === 'master' && !member.leader)!;
  const original = await WrittenMaster.of(cluster, name);
  const { config } = original;
  const dataDir = join(cluster.dir, 'data', `copy-of-${name}`);
  await cluster.must('stop', name);
  cpSync(join(cluster.dir, 'data', name), dataDir, { recursive: true });
  await cluster.must('start', name);
  await allVote();

  const at = (port: number) => `${address}:${port}`;
  const moved = { apiAddress: at(7443), grpcAddress: at(7444), raftAddress: at(7445), etcdAddress: undefined };
  const members = (config.members as { name: string }[]).map((one) => (one.name === name ? { ...one, ...moved } : one));
  const file = join(cluster.dir, 'copy.json');
  writeFileSync(file, JSON.stringify({ ...config, members, dataDir }));
  const access = loadKubeconfig(cluster.kubeconfig);
  const ready = async () => {
    const transport = new HttpsTransport({ ...access, server: `https://${at(7443)}` });
    try {
      return String(await transport.send({ method: 'GET', path: '/debug/status', timeoutMs: 2_000 }));
    } finally {
      transport.close();
    }
  };
  const standsAside = () =>
    waitFor('the copy to stand aside', async () => (await ready()).includes('"role":"copy"'), 60_000);
  let copy = original.spawn(file);
  try {
    await standsAside();
    await expect.poll(() => problemOf(name)).toContain(at(7445));
    await cluster.must('stop', name);
    await cluster.must('start', name);
    await allVote();
    process.kill(copy, 'SIGKILL');
    copy = original.spawn(file);
    await standsAside();
    await allVote();
  } finally {
    process.kill(copy, 'SIGKILL');
  }
});
