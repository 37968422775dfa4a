/**
 * Tests static pods with real containers: running from files, running without masters, and their mirror pods in the
 * API.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { pathsBelow } from '../support/files.ts';

const cluster = new Cluster();
const name = 'web-worker-1';
const folder = () => join(cluster.dir, 'manifests/worker-1');
const file = () => join(folder(), 'web.yaml');
const write = (says: string, more = '') =>
  writeFileSync(
    file(),
    `
apiVersion: v1
kind: Pod
metadata: { name: web, labels: { app: web } }
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: trimast.local/busybox
    command: [sh, -c, "echo ${says}; exec sleep infinity"]
${more}`,
  );
/** Returns the container logs from the node's disk. */
const logs = () => {
  const root = join(cluster.dir, 'data/worker-1/pod-logs');
  const files = pathsBelow(root).filter((file) => file.endsWith('.log'));
  return files.map((file) => readFileSync(join(root, file), 'utf8'));
};
const pods = async () => (await cluster.json<{ items: Pod[] }>('get pods -l app=web')).items;
const running = async () => {
  const [pod, ...more] = await pods();
  const isReady = pod?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
  return isReady && more.length === 0 ? pod : undefined;
};
const containerOf = (pod: Pod | undefined) => pod?.status?.containerStatuses?.[0]?.containerID;
const until = (what: string, check: (pod: Pod) => boolean) =>
  waitFor(what, async () => {
    const pod = await running();
    return pod && check(pod) ? pod : undefined;
  });

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
});

afterAll(async () => {
  await cluster.destroy();
});

test('a static pod runs, and the API shows a mirror pod that the Node owns', async () => {
  mkdirSync(folder(), { recursive: true });
  write('one');
  const pod = (await until('the mirror is ready', () => true))!;
  const node = await cluster.json<Node>('get node worker-1');
  expect(pod.metadata).toMatchObject({
    name,
    annotations: { 'kubernetes.io/config.source': 'file' },
    ownerReferences: [{ kind: 'Node', name: 'worker-1', uid: node.metadata!.uid, controller: true }],
  });
  const { annotations } = pod.metadata!;
  expect(annotations?.['kubernetes.io/config.mirror']).toBe(annotations?.['kubernetes.io/config.hash']);
  expect(await cluster.kubectl(`logs ${name}`)).toBe('one\n');
  expect(await cluster.kubectl(`exec ${name} -- echo hello`)).toBe('hello\n');
  await waitFor('its events', async () =>
    /Started\s.*Started container main/.test(await cluster.kubectl(`describe pod ${name}`)),
  );
});

test('a deleted mirror pod is recreated while the container keeps running', async () => {
  const before = (await running())!;
  await cluster.kubectl(`delete pod ${name} --wait=false`);
  const after = await until('another mirror', ({ metadata }) => metadata!.uid !== before.metadata!.uid);
  expect(containerOf(after)).toBe(containerOf(before));
  await cluster.kubectl(`delete pod ${name} --force --grace-period=0`);
  const last = await until('one more', ({ metadata }) => metadata!.uid !== after!.metadata!.uid);
  expect(containerOf(last)).toBe(containerOf(before));
});

test('a changed manifest file replaces the pod, even without masters, and an invalid file leaves the pod running', async () => {
  write('two');
  await waitFor('the changed pod', async () => (await cluster.kubectl(`logs ${name}`).catch(() => '')) === 'two\n');
  writeFileSync(file(), 'kind: Nonsense');
  await waitFor('the node says so', async () => (await cluster.kubectl('get events')).includes('InvalidStaticPod'));
  const before = await until('it runs on', () => true);
  await cluster.must('stop', 'master-1');
  await cluster.must('stop', 'worker-1');
  write('three');
  await cluster.must('start', 'worker-1');
  await waitFor('it runs without any master', async () => logs().some((text) => text.includes(' three')), 90_000);
  await cluster.must('start', 'master-1');
  await until('the mirror follows', (pod) => containerOf(pod) !== containerOf(before));
  expect(await cluster.kubectl(`logs ${name}`)).toBe('three\n');
});

test('an agent with an open exec stops promptly, and the command is terminated', async () => {
  const command = cluster.spawnKubectl(['exec', '-i', name, '--', 'sleep', '1234']);
  await waitFor('the command runs', async () => (await cluster.kubectl(`exec ${name} -- ps`)).includes('sleep 1234'));
  await cluster.must('stop', 'worker-1');
  // The stop above would fail after 30 s if the exec held up the agent.
  command.kill();
  await cluster.must('start', 'worker-1');
  await until('the pod is there', () => true);
  const processes = () => cluster.kubectl(`exec ${name} -- ps`);
  await waitFor('the command is gone', async () => !(await processes()).includes('sleep 1234'));
});

test("removing the manifest file removes the mirror pod and the pod's directory", async () => {
  rmSync(file());
  await waitFor('the mirror is gone', async () => (await pods()).length === 0);
  await waitFor('its folder is gone', async () => readdirSync(join(cluster.dir, 'data/worker-1/pods')).length === 0);
});
