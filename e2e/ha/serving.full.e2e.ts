/**
 * Tests what clients see while a master is partitioned, restarted or without power. Times are printed, not asserted.
 */
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { methodOf } from '../../src/apiserver/grpc/testing/typed-client.ts';
import { podClient } from '../../src/chaos/pod-client.ts';
import type { ClusterTarget } from '../../src/cli/chaos/cluster-target.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { connect } from '../../src/client/package/connect.ts';
import { kinds } from '../../src/client/package/kinds.ts';
import type { Cluster as Client } from '../../src/client/package/types.ts';
import { ChangeType } from '../../src/gen/trimast/call/v1/call_pb.ts';
import { clientCredentials, methodDefinition } from '../../src/lib/grpc/service.ts';
import { PkiDirectory } from '../../src/pki/pki-directory.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { chaosTarget, cutOff, withdrawnMasters } from '../support/master-faults.ts';
import { findStockComponents } from '../support/stock-components.ts';

const cluster = new Cluster();
const namespace = 'default';
const timeout = 600_000;
const stock = findStockComponents();
let target: ClusterTarget;
let masters: Member[];
let client: Client;

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '1');
  target = chaosTarget(cluster);
  masters = (await cluster.members()).filter(({ kind }) => kind === 'master');
  client = await connect({ kubeconfig: cluster.kubeconfig });
}, timeout);

afterAll(async () => {
  client?.close();
  target?.close();
  await cluster.destroy();
});

const untilWithdrawn = (...addresses: string[]) =>
  waitFor(`withdrawn masters: [${addresses}]`, async () => `${await withdrawnMasters(cluster)}` === `${addresses}`);

/**
 * Starts a typed gRPC watch through the load balancer, which resumes as the examples do. Returns a function that stops
 * it.
 */
function watchOverGrpc(resourceVersion: string, onAdd: (name: string) => void): () => void {
  const credentials = clientCredentials(new PkiDirectory(join(cluster.dir, 'pki')).files('admin'));
  const channel = new grpc.Client(new URL(loadKubeconfig(cluster.kubeconfig).server).host, credentials, {
    'grpc.ssl_target_name_override': 'kubernetes',
    'grpc.keepalive_time_ms': 3_000,
    'grpc.keepalive_timeout_ms': 3_000,
  });
  const { path, requestSerialize, responseDeserialize } = methodDefinition(
    methodOf('core.v1.CoreService', 'WatchPods'),
  );
  let seen = resourceVersion;
  let stream: grpc.ClientReadableStream<unknown> | undefined;
  let isStopped = false;
  const open = () => {
    if (isStopped) return;
    const request = { namespace, resourceVersion: seen };
    stream = channel.makeServerStreamRequest(path, requestSerialize, responseDeserialize, request);
    stream.on('error', ({ code }: grpc.ServiceError) => code === grpc.status.UNAVAILABLE && setTimeout(open, 200));
    stream.on('data', ({ type, object }: { type: number; object: Pod }) => {
      seen = object.metadata!.resourceVersion!;
      if (type === ChangeType.ADDED) onAdd(object.metadata!.name!);
    });
  };
  open();
  return () => {
    isStopped = true;
    stream?.cancel();
    channel.close();
  };
}

/** Runs kube-scheduler as a client-go watcher: it logs each unscheduled pod that its informer adds. */
function watchWithClientGo(folder: string, onAdd: (name: string) => void): () => void {
  const flags = [`--kubeconfig=${cluster.kubeconfig}`, '--leader-elect=false', '--secure-port=0', '-v=3'];
  const scheduler = spawn(join(folder, 'kube-scheduler'), flags, { stdio: ['ignore', 'ignore', 'pipe'] });
  createInterface({ input: scheduler.stderr }).on('line', (line) => {
    const name = /"Add event for unscheduled pod" pod="default\/(.+)"/.exec(line)?.[1];
    if (name) onAdd(name);
  });
  return () => void scheduler.kill('SIGKILL');
}

test.skipIf(!stock)(
  'watches of client-go, gRPC and trimast/client miss no event while each master in turn is cut off',
  { timeout },
  async () => {
    const createdAtMs = new Map<string, number>();
    const arrivals = new Map<string, { name: string; atMs: number }[]>();
    const recorder = (watcher: string) => {
      arrivals.set(watcher, []);
      return (name: string) => void arrivals.get(watcher)!.push({ name, atMs: performance.now() });
    };
    let count = 0;
    /**
     * Creates a pod. Records its creation time only if the write is acknowledged, because a write with an unknown
     * outcome may or may not reach the watchers.
     */
    const create = async () => {
      const name = `gated-${count++}`;
      const spec = { schedulingGates: [{ name: 'example.com/never' }], containers: [{ name: 'main', image: 'none' }] };
      const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace, name }, spec };
      await client.create(kinds.pods, pod).then(
        () => createdAtMs.set(name, performance.now()),
        () => undefined,
      );
    };
    const untilCurrent = async () => {
      const wanted = [...createdAtMs.keys()];
      for (const [watcher, seen] of arrivals)
        await waitFor(`${watcher} to be current`, async () =>
          wanted.every((name) => seen.some((one) => one.name === name)),
        );
    };

    const { resourceVersion } = await client.list(kinds.pods, { namespace });
    const onAdd = recorder('trimast/client');
    const informer = await client.informer(kinds.pods, { namespace, onAdd: (pod) => onAdd(pod.metadata!.name!) });
    const stops = [
      informer.stop,
      watchOverGrpc(resourceVersion, recorder('gRPC')),
      watchWithClientGo(stock!, recorder('client-go')),
    ];
    let writer: NodeJS.Timeout | undefined;
    try {
      await create();
      await untilCurrent();
      createdAtMs.clear();
      writer = setInterval(() => void create(), 400);
      // Partitions each master in turn, so that every watch is affected whichever master serves it.
      for (const { name, address } of masters) {
        await cutOff(target, name);
        const before = createdAtMs.size;
        await waitFor('writes during the partition', async () => createdAtMs.size > before + 2);
        await untilCurrent();
        await untilWithdrawn(address);
        await target.block([]);
        await untilWithdrawn();
      }
      clearInterval(writer);
      await untilCurrent();
    } finally {
      clearInterval(writer);
      for (const stop of stops) stop();
      await target.block([]);
    }
    for (const [watcher, seen] of arrivals) {
      expect(new Set(seen.map(({ name }) => name)).size, `${watcher} repeats no event`).toBe(seen.length);
      const lagsMs = seen.map(({ name, atMs }) => atMs - (createdAtMs.get(name) ?? atMs));
      console.log(`${watcher}: ${seen.length} events, stale for at most ${Math.round(Math.max(...lagsMs))} ms`);
    }
  },
);

test("a pod's API connections never fail during clean restarts, and avoid a master that lost power", {
  timeout,
}, async () => {
  const pod = podClient(loadKubeconfig(cluster.kubeconfig), 'caller', 'trimast.local/busybox');
  await pod.start();
  const failuresSince = async (sinceMs: number) =>
    (await pod.connections(sinceMs)).filter(({ ok }) => !ok).map(({ startMs }) => startMs);

  const restartedMs = Date.now();
  const leader = await cluster.leader();
  for (const { name, address } of [leader, ...masters.filter((master) => master.name !== leader.name)]) {
    await target.stop(name);
    expect(await withdrawnMasters(cluster)).toEqual([address]);
    await target.start(name);
    await untilWithdrawn();
  }
  console.log(`clean restarts: ${(await pod.connections(restartedMs)).length} connections`);
  expect(await failuresSince(restartedMs)).toEqual([]);

  for (const { name, address } of masters) {
    const role = (await cluster.leader()).name === name ? 'leader' : 'follower';
    await target.shape(name, { disconnected: true });
    const lostMs = Date.now();
    await target.kill(name);
    // Waits for 40 successful connections in a row. One connection in three would fail if the master were still an
    // endpoint.
    await waitFor(
      '40 connections in a row',
      async () => {
        await sleep(2_000);
        const latest = (await pod.connections(lostMs)).slice(-40);
        return latest.length === 40 && latest.every(({ ok }) => ok);
      },
      120_000,
    );
    const failed = await failuresSince(lostMs);
    console.log(`power loss of the ${role} ${name}: connections failed at [${failed.join(', ')}] ms`);
    await untilWithdrawn(address);
    await target.shape(name, undefined);
    await target.start(name);
    await untilWithdrawn();
  }
  await pod.cleanUp();
});

test("chaos run checks watches and a pod's API connections", { timeout }, async () => {
  const faults = ['--faults', 'partition,restart', '--duration', '15s', '--seed', '1', '--max-gap', '60s'];
  const checks = ['--max-stale', '60s', '--pod-client'];
  const output = await cluster.must('chaos', 'run', ...faults, '--rate', '20', '--clients', '4', ...checks);
  console.log(output);
  expect(output.match(/ok +watches current/g)).toHaveLength(2);
  expect(output).toMatch(/ok +pods reach the API/);
});
