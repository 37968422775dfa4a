/**
 * Kills the agent and containerd at random moments while pods start, are probed and stop. Running containers must
 * continue, no container may run twice, and nothing may leak. TRIMAST_AGENT_KILLS and TRIMAST_RUNTIME_KILLS set the
 * number of kills, and TRIMAST_SEED replays a run's timing.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { Prng } from '../../src/lib/prng.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { pathsBelow } from '../support/files.ts';

const agentKills = Number(process.env.TRIMAST_AGENT_KILLS ?? 5);
const runtimeKills = Number(process.env.TRIMAST_RUNTIME_KILLS ?? 2);
const seed = Number(process.env.TRIMAST_SEED ?? 1);
const maxPauseMs = 1_500;
/** Returns the test timeout: a time per kill, plus a fixed time for settling. */
const limitMs = (kills: number) => 240_000 + kills * 20_000;

const cluster = new Cluster();
const prng = new Prng(seed);

const steady = `
apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data: { a: one }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: steady }
spec:
  replicas: 4
  selector: { matchLabels: { app: steady } }
  template:
    metadata: { labels: { app: steady } }
    spec:
      terminationGracePeriodSeconds: 1
      initContainers:
      - { name: side, image: trimast.local/busybox, restartPolicy: Always, command: [sleep, infinity] }
      containers:
      - name: main
        image: trimast.local/busybox
        command: [sh, -c, "touch /tmp/live; exec sleep infinity"]
        readinessProbe: { exec: { command: [cat, /tmp/live] }, periodSeconds: 1 }
        livenessProbe: { exec: { command: [cat, /tmp/live] }, periodSeconds: 1, timeoutSeconds: 10, failureThreshold: 10 }
`;

const churning = (name: string) => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: churn } }
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sleep, infinity]
    resources: { requests: { cpu: 10m }, limits: { memory: 50Mi } }
    volumeMounts:
    - { name: scratch, mountPath: /scratch }
    - { name: memory, mountPath: /inner, subPath: a/b }
    - { name: config, mountPath: /a, subPath: a }
  volumes:
  - { name: scratch, emptyDir: {} }
  - { name: memory, emptyDir: { medium: Memory } }
  - { name: config, configMap: { name: settings } }
`;

const pods = async (app: string) => (await cluster.json<{ items: Pod[] }>(`get pods -l app=${app}`)).items;
const isReady = (pod: Pod) => pod.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
const runs = (items: readonly Pod[]) =>
  items
    .flatMap(({ status }) => [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])])
    .map(({ name, containerID, restartCount }) => `${name} ${containerID} ${restartCount}`)
    .sort();

const member = async (name: string) => (await cluster.status()).members.find((one) => one.name === name)!;
const lines = (command: string, args: string[]) => execFileSync(command, args, { encoding: 'utf8' }).split('\n');

/** Counts the worker's containerd shims, and its pod mounts, directories, cgroups and IP addresses. */
function held() {
  const own = `${cluster.dir}/`;
  const cgroups = pathsBelow(join('/sys/fs/cgroup/cpu', cgroupName));
  return {
    shims: lines('ps', ['-eo', 'args']).filter((line) => line.includes('containerd-shim') && line.includes(own)).length,
    podMounts: readFileSync('/proc/self/mountinfo', 'utf8')
      .split('\n')
      .filter((line) => line.includes(join(cluster.dir, 'data/worker-1/pods'))).length,
    podFolders: readdirSync(join(cluster.dir, 'data/worker-1/pods')).length,
    podCgroups: cgroups.filter((path) => /\/pod[0-9a-f-]+$/.test(path)).length,
    addresses: pathsBelow(join(cluster.dir, 'data/worker-1/ipam')).filter((path) => /\d+\.\d+\.\d+\.\d+$/.test(path))
      .length,
  };
}

let cgroupName = '';
let made = 0;
/** Maps the name of each pod that `churn` creates to the ID of the first container seen for it. */
const seen = new Map<string, string>();

/**
 * Creates and deletes pods until the signal is aborted, and checks that their containers are not restarted or replaced.
 */
async function churn(signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const name = `churn-${made++}`;
    await cluster.kubectl('apply -f -', churning(name));
    await sleep(prng.float() * maxPauseMs);
    for (const pod of await pods('churn')) {
      const status = pod.status?.containerStatuses?.[0];
      const podName = pod.metadata?.name ?? '';
      if (!status?.containerID) continue;
      expect(status.restartCount, `restarts of ${podName}`).toBe(0);
      expect(seen.get(podName) ?? status.containerID, `container of ${podName}`).toBe(status.containerID);
      seen.set(podName, status.containerID);
    }
    if (made > 3) await cluster.kubectl(`delete pod churn-${made - 4} --wait=false --ignore-not-found`);
  }
}

async function underChurn(work: () => Promise<void>): Promise<void> {
  const stop = new AbortController();
  const churned = churn(stop.signal);
  const worked = work();
  try {
    await Promise.race([worked, churned]);
  } finally {
    stop.abort();
    // Waits for both loops, so that neither restarts a process after the test has stopped it.
    await Promise.allSettled([worked, churned]);
  }
  await churned;
}

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  const config = JSON.parse(readFileSync(join(cluster.dir, 'config/worker-1.json'), 'utf8'));
  cgroupName = config.runtime.cgroupParent.slice(1);
  await cluster.kubectl('apply -f -', steady);
  await cluster.kubectl('rollout status deployment/steady --timeout=60s');
});

afterAll(async () => {
  await cluster.destroy();
});

async function settle(before: ReturnType<typeof held>, runsBefore: readonly string[]): Promise<void> {
  await waitFor('the churning pods are ready', async () => (await pods('churn')).every((pod) => isReady(pod)), 90_000);
  await cluster.kubectl('delete pods -l app=churn --timeout=90s');
  await waitFor('nothing is left of them', async () => JSON.stringify(held()) === JSON.stringify(before), 90_000).catch(
    () => expect(held()).toEqual(before),
  );
  await waitFor('the steady pods are ready', async () => (await pods('steady')).every((pod) => isReady(pod)));
  expect(runs(await pods('steady'))).toEqual(runsBefore);
}

test(
  `${agentKills} SIGKILLs of the agent at random moments (seed ${seed}) restart no container and leak nothing`,
  async () => {
    const before = held();
    const runsBefore = runs(await pods('steady'));
    expect(runsBefore).toHaveLength(8);
    await underChurn(async () => {
      for (let i = 0; i < agentKills; i++) {
        await sleep(prng.float() * maxPauseMs);
        process.kill((await member('worker-1')).pid!, 'SIGKILL');
        await cluster.must('start', 'worker-1');
      }
    });
    await settle(before, runsBefore);
  },
  limitMs(agentKills),
);

test(
  `${runtimeKills} SIGKILLs of containerd under load (seed ${seed}): the node recovers and duplicates no sandbox`,
  async () => {
    const before = held();
    const runsBefore = runs(await pods('steady'));
    await underChurn(async () => {
      for (let i = 0; i < runtimeKills; i++) {
        await sleep(prng.float() * maxPauseMs);
        process.kill((await member('worker-1-containerd')).pid!, 'SIGKILL');
        await cluster.must('start', 'worker-1-containerd');
      }
    });
    await settle(before, runsBefore);
  },
  limitMs(runtimeKills),
);

/** A pod whose container `once` exits on its first run and keeps running on the second. */
const endsOnce = `
apiVersion: v1
kind: Pod
metadata: { name: stray, labels: { app: stray } }
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: once
    image: trimast.local/busybox
    command: [sh, -c, "test -f /scratch/ran && exec sleep infinity; touch /scratch/ran"]
    volumeMounts: [{ name: scratch, mountPath: /scratch }]
  - { name: stays, image: trimast.local/busybox, command: [sleep, infinity] }
  volumes: [{ name: scratch, emptyDir: {} }]
`;

test('a containerd task that CRI does not know, as after a failed start, is removed with its pod', async () => {
  const before = held();
  await cluster.kubectl('apply -f -', endsOnce);
  const id = await waitFor('the end of its first container', async () => {
    const once = (await pods('stray'))[0]?.status?.containerStatuses?.find(({ name }) => name === 'once');
    return once?.state?.terminated && once.containerID?.replace('containerd://', '');
  });
  const socket = join(cluster.dir, 'run/worker-1/cri.sock');
  const tasks = (...args: string[]) => lines('ctr', ['-a', socket, '-n', 'k8s.io', 'tasks', ...args]);
  tasks('start', '--detach', '--null-io', id);
  expect(tasks('list', '--quiet')).toContain(id);

  await cluster.kubectl('delete pod stray --timeout=30s');
  await expect.poll(() => tasks('list', '--quiet'), { timeout: 30_000 }).not.toContain(id);
  await expect.poll(held, { timeout: 30_000 }).toEqual(before);
}, 180_000);
