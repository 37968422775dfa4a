/**
 * Tests how a node handles exhausted memory, PIDs or disk space, deleted directories, a read-only disk and a hung
 * containerd. The worker's data is on its own small file system, and the node is configured to keep most memory and
 * PIDs free.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const data = join(cluster.dir, 'data/worker-1');
const limitMs = 120_000;
const gibibyte = 2 ** 30;
/** How much more memory, and how many more processes, can be used before the node comes under pressure. */
const spare = { memoryBytes: 3 * gibibyte, processes: 2_500 };
const proc = (name: string) => readFileSync(join('/proc', name), 'utf8');
const availableMemoryBytes = () => Number(/^MemAvailable:\s+(\d+)/m.exec(proc('meminfo'))![1]) * 1024;
const availableProcesses = () =>
  Math.min(Number(proc('sys/kernel/pid_max')), Number(proc('sys/kernel/threads-max'))) -
  Number(proc('loadavg').split('/')[1]!.split(' ')[0]);
const untilEnd = 'until [ -e /tmp/end ]; do sleep 0.5; done';

/** Returns a pod that writes `mib` MiB to a volume and runs until /tmp/end exists. */
const pod = (name: string, mib: number, requestMib: number, priorityClassName?: string) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name },
  spec: {
    terminationGracePeriodSeconds: 0,
    priorityClassName,
    containers: [
      {
        name: 'main',
        image: 'trimast.local/busybox',
        command: [
          'sh',
          '-c',
          `echo $(cat /settings/colour); head -c ${mib * 2 ** 20} /dev/zero > /v/x; touch /v/written; ${untilEnd}`,
        ],
        readinessProbe: { exec: { command: ['test', '-e', '/v/written'] }, periodSeconds: 1 },
        resources: { requests: { 'ephemeral-storage': `${requestMib}Mi` } },
        volumeMounts: [
          { name: 'v', mountPath: '/v' },
          { name: 'settings', mountPath: '/settings' },
        ],
      },
    ],
    volumes: [
      { name: 'v', emptyDir: {} },
      { name: 'settings', configMap: { name: 'settings' } },
    ],
  },
});
const apply = (...items: object[]) =>
  cluster.kubectl('apply -f -', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
const get = (name: string) => cluster.json<Pod>(`get pod ${name}`);
const isReady = (of: Pod) => of.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
const ready = (name: string) => waitFor(`${name} ready`, async () => isReady(await get(name)), limitMs);
const node = () => cluster.json<Node>('get node worker-1');
const condition = (of: Node, name: string) => of.status!.conditions!.find(({ type }) => type === name)!;
const isTainted = (of: Node, key = 'disk-pressure') =>
  of.spec?.taints?.some((taint) => taint.key === `node.kubernetes.io/${key}`) === true;

/**
 * Starts a pod that uses more than the node can spare. Expects the node to report the pressure, taint itself, evict
 * only this pod, and recover.
 */
async function expectEviction(greedy: object, name: string, short: { type: string; taint: string; resource: string }) {
  await apply(greedy);
  await waitFor(
    short.type,
    async () => {
      const now = await node();
      return condition(now, short.type).status === 'True' && isTainted(now, short.taint);
    },
    limitMs,
  );
  await waitFor(`${name} to be evicted`, async () => (await get(name)).status?.phase === 'Failed', limitMs);
  const { status } = await get(name);
  expect(status).toMatchObject({ reason: 'Evicted' });
  expect(status!.message).toContain(`The node was low on resource: ${short.resource}.`);
  await waitFor(
    'the node to be well',
    async () => {
      const now = await node();
      return condition(now, short.type).status === 'False' && !isTainted(now, short.taint);
    },
    limitMs,
  );
  expect((await get('within')).status).toMatchObject({ phase: 'Running', containerStatuses: [{ restartCount: 0 }] });
}

describe('a node under resource pressure or with faults', () => {
  beforeAll(async () => {
    mkdirSync(data, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m', 'tmpfs', data]);
    const settings = join(cluster.dir, 'agent.json');
    const evictionHard = {
      'nodefs.available': '100Mi',
      'memory.available': String(availableMemoryBytes() - spare.memoryBytes),
      'pid.available': String(availableProcesses() - spare.processes),
    };
    const housekeeping = { evictionHard, evictionPressureTransitionSeconds: 1 };
    writeFileSync(settings, JSON.stringify({ housekeeping }));
    await cluster.up('--masters', '1', '--workers', '1', '--agent-config', settings);
    await cluster.kubectl('create configmap settings --from-literal=colour=blue');
    await cluster.kubectl('create priorityclass important --value=1000');
  });

  afterAll(async () => {
    await cluster.destroy();
  });

  test('disk pressure evicts pods that exceed their request, lowest priority first, until enough space is free', async () => {
    await apply(pod('within', 90, 120), pod('important', 70, 10, 'important'), pod('over', 60, 10));
    await Promise.all(['within', 'important', 'over'].map(ready));
    const ballast = join(data, 'ballast');
    writeFileSync(ballast, Buffer.alloc(110 * 2 ** 20));
    await waitFor(
      'the condition and its taint',
      async () => {
        const now = await node();
        return condition(now, 'DiskPressure').status === 'True' && isTainted(now);
      },
      limitMs,
    );
    const evicted = await waitFor(
      'one to be evicted',
      async () => {
        const now = await get('over');
        return now.status?.phase === 'Failed' && now;
      },
      limitMs,
    );
    expect(evicted.status).toMatchObject({ reason: 'Evicted' });
    expect(evicted.status!.message).toMatch(
      /^The node was low on resource: ephemeral-storage\. Threshold quantity: 102400Ki, /,
    );
    await waitFor(
      'the room that it leaves to be enough',
      async () => {
        const now = await node();
        return condition(now, 'DiskPressure').status === 'False' && !isTainted(now);
      },
      limitMs,
    );
    for (const name of ['within', 'important']) expect((await get(name)).status?.phase).toBe('Running');
    rmSync(ballast);
  });

  test('memory pressure evicts the pod that caused it', async () => {
    const greedy = pod('hungry', (spare.memoryBytes + gibibyte) / 2 ** 20, 1);
    Object.assign(greedy.spec.volumes[0]!, { emptyDir: { medium: 'Memory' } });
    await expectEviction(greedy, 'hungry', { type: 'MemoryPressure', taint: 'memory-pressure', resource: 'memory' });
  });

  test('PID pressure evicts the pod that caused it', async () => {
    const greedy = pod('fertile', 1, 1);
    const command = `i=0; while [ $i -lt ${spare.processes + 500} ]; do sleep 1000 & i=$((i+1)); done; wait`;
    greedy.spec.containers[0]!.command = ['sh', '-c', command];
    await expectEviction(greedy, 'fertile', { type: 'PIDPressure', taint: 'pid-pressure', resource: 'pids' });
  });

  test('after the data directories are deleted, running pods continue and new pods get volumes and a unique address', async () => {
    const before = await get('within');
    // rm fails on mount points and removes everything else.
    spawnSync('rm', ['-rf', ...readdirSync(data).map((name) => join(data, name))]);
    await apply(pod('next', 1, 1));
    await ready('next');
    const [within, next] = [await get('within'), await get('next')];
    expect(within.status!.containerStatuses![0]).toMatchObject({
      containerID: before.status!.containerStatuses![0]!.containerID,
      restartCount: 0,
    });
    expect(next.status!.podIP).not.toBe(within.status!.podIP);
    await cluster.kubectl('exec within -- touch /tmp/end');
    await waitFor('its next run', async () => (await get('within')).status!.containerStatuses![0]!.restartCount === 1);
    await ready('within');
    expect(await cluster.kubectl('logs within')).toBe('blue\n');
  });

  test('on a read-only disk, running pods continue, and a new pod waits and reports the reason', async () => {
    // Makes a bind mount read-only, because the mount below it has log files open for writing and cannot be remounted.
    execFileSync('mount', ['--bind', data, data]);
    try {
      execFileSync('mount', ['-o', 'remount,bind,ro', data]);
      await apply(pod('stuck', 1, 1));
      await waitFor('the reason', async () => /read-only/i.test(await cluster.kubectl('describe pod stuck')), limitMs);
      expect(isReady(await get('next'))).toBe(true);
      expect(condition(await node(), 'Ready').status).toBe('True');
    } finally {
      execFileSync('umount', ['--lazy', data]);
    }
    await ready('stuck');
  });

  test('a hung containerd makes the node NotReady, and the node recovers when containerd resumes', async () => {
    const { members } = await cluster.status();
    const { pid } = members.find(({ kind }) => kind === 'containerd')!;
    process.kill(pid!, 'SIGSTOP');
    try {
      await waitFor('the node to say so', async () => condition(await node(), 'Ready').status === 'False', limitMs);
      expect(condition(await node(), 'Ready').message).toContain('container runtime is not answering');
      await apply(pod('patient', 1, 1));
    } finally {
      process.kill(pid!, 'SIGCONT');
    }
    await waitFor('the node to be well', async () => condition(await node(), 'Ready').status === 'True', limitMs);
    await ready('patient');
    expect((await get('next')).status!.containerStatuses![0]!.restartCount).toBe(0);
  });
});
