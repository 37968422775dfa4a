/** Benchmarks three servers without nodes: their idle cost, one client's writes, and the loss of a server. */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../e2e/support/cluster.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import { processCpuMs } from '../../measure/cpu-time.ts';
import { mean } from '../../measure/statistics.ts';
import { deployments, namespace, plainDeployment } from '../../node/plain-deployment.ts';
import { processMemory } from '../../node/process-memory.ts';
import { less, more, type Note } from '../figures.ts';
import type { RunningServers, Server } from '../systems/types.ts';
import { inParallel } from './in-parallel.ts';

const settleMs = 30_000;
const idleMs = 20_000;
const warmUpCreates = 300;
const measuredCreates = 400;
const minProbeIntervalMs = 20;
/** Hanging probes must end before they occupy all 64 connections of the client. */
const probeTimeoutMs = 1_000;
const outageLimitMs = 60_000;

export async function loadServers(system: RunningServers, note: Note): Promise<void> {
  await measureIdle(system.servers, note);
  note(more('ConfigMap creates, 1 client', 'per s'), await createsPerSecond(system.servers));
  await measureLoss(system, note);
}

async function measureIdle(servers: readonly Server[], note: Note): Promise<void> {
  const meanOf = (read: (pid: number) => number) => mean(servers.map(({ pid }) => read(pid)));
  await sleep(settleMs);
  const beforeMs = meanOf(processCpuMs);
  await sleep(idleMs);
  note(less('Idle CPU per server', '% of a core'), (100 * (meanOf(processCpuMs) - beforeMs)) / idleMs);
  note(
    less('Idle anonymous memory per server', 'MiB'),
    meanOf((pid) => processMemory(pid).anonymousMiB),
  );
  note(
    less('Idle resident memory per server', 'MiB'),
    meanOf((pid) => processMemory(pid).residentMiB),
  );
}

/** Measures each server in turn, because a write to a follower takes longer than one to the leader. */
async function createsPerSecond(servers: readonly Server[]): Promise<number> {
  const metadata = { namespace, generateName: 'load-' };
  const object = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { value: 'x'.repeat(256) } };
  const secondsEach: number[] = [];
  for (const { access } of servers) {
    const client = new HttpClient(access);
    const create = () => client.create(resources.configMaps, object);
    try {
      await inParallel(warmUpCreates, 1, create);
      secondsEach.push(1 / (await inParallel(measuredCreates, 1, create)));
    } finally {
      client.close();
    }
  }
  return 1 / mean(secondsEach);
}

/** SIGSTOP stands for a power failure: unlike a kill, it closes no socket, so only timeouts reveal it. */
async function measureLoss(system: RunningServers, note: Note): Promise<void> {
  const victim = await waitFor('active controllers', () => system.controllersHost());
  const client = new HttpClient(system.servers.find((server) => server !== victim)!.access, {
    timeoutMs: probeTimeoutMs,
  });
  const deployment = plainDeployment('probe', 1);
  try {
    await client.list(resources.pods, { namespace });
    const isStoreLeader = system.leadsStore(victim);
    process.kill(victim.pid, 'SIGSTOP');
    const startMs = performance.now();
    const seconds = () => (performance.now() - startMs) / 1_000;
    await untilTrue(() =>
      client.create(deployments, deployment).then(
        () => true,
        (error: { reason?: string }) => error.reason === 'AlreadyExists',
      ),
    );
    if (isStoreLeader) note(less('First write after the leader freezes', 's'), seconds());
    else console.log('  no write outage is recorded: the server with the controllers did not lead the store');
    await untilTrue(async () => (await client.list(resources.pods, { namespace })).items.length > 0);
    note(less('First pod created after the server with the controllers freezes', 's'), seconds());
  } finally {
    client.close();
    process.kill(victim.pid, 'SIGKILL');
  }
}

/**
 * Probes do not wait for each other, because a request that was forwarded to the frozen server hangs for seconds after
 * the cluster has recovered. They are spaced by 3 % of the elapsed time, so that they add little load.
 */
async function untilTrue(probe: () => Promise<boolean>): Promise<void> {
  const startMs = performance.now();
  const passed = Promise.withResolvers<true>();
  for (let waitedMs = 0; waitedMs < outageLimitMs; waitedMs = performance.now() - startMs) {
    // Failed requests are expected during the outage.
    probe().then(
      (isTrue) => isTrue && passed.resolve(true),
      () => undefined,
    );
    if (await Promise.race([passed.promise, sleep(Math.max(minProbeIntervalMs, 0.03 * waitedMs))])) return;
  }
  throw new Error(`the cluster did not recover within ${outageLimitMs} ms`);
}
