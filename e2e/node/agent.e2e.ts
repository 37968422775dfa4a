/**
 * Tests node features on one cluster, mostly with stock kubectl, such as in-place resize, exec, debug containers,
 * evictions and usage metrics.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { Exec, KubeConfig } from '@kubernetes/client-node';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const pod = (name: string, container: string, more = '') => `
apiVersion: v1
kind: Pod
metadata: { name: ${name} }
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - { name: main, image: trimast.local/busybox, ${container} }
${more}`;
const get = (name: string) => cluster.json<Pod>(`get pod ${name}`);
const isReady = (of: Pod) => of.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True');
const ready = (name: string) => waitFor(`${name} ready`, async () => isReady(await get(name)), 60_000);
let cgroupParent = '';

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '1');
  cgroupParent = JSON.parse(readFileSync(join(cluster.dir, 'config/worker-1.json'), 'utf8')).runtime.cgroupParent;
});

afterAll(async () => {
  await cluster.destroy();
});

test('an in-place resize changes the CPU quota of the cgroup and keeps the container', async () => {
  const resources = (cpu: string) =>
    `resources: { requests: { cpu: ${cpu}, memory: 20Mi }, limits: { cpu: ${cpu}, memory: 20Mi } }`;
  await cluster.kubectl('apply -f -', pod('sized', `command: [sleep, infinity], ${resources('100m')}`));
  await ready('sized');
  const before = await get('sized');
  const container = before.status!.containerStatuses![0]!.containerID!;
  const quota = () =>
    readFileSync(
      `/sys/fs/cgroup/cpu${cgroupParent}/kubepods/pod${before.metadata!.uid}/${container.split('://')[1]}/cpu.cfs_quota_us`,
      'utf8',
    ).trim();
  expect(quota()).toBe('10000');
  const amounts = { cpu: '200m', memory: '30Mi' };
  const patch = { spec: { containers: [{ name: 'main', resources: { requests: amounts, limits: amounts } }] } };
  await cluster.kubectl(`patch pod sized --subresource resize -p ${JSON.stringify(patch).replaceAll(' ', '')}`);
  await waitFor('the new amounts are reported', async () => {
    const { containerStatuses, conditions } = (await get('sized')).status!;
    const isDone = !conditions?.some(({ type }) => type.startsWith('PodResize'));
    return isDone && containerStatuses?.[0]?.resources?.limits?.cpu === '200m';
  });
  expect(quota()).toBe('20000');
  expect((await get('sized')).status!.containerStatuses![0]).toMatchObject({ containerID: container, restartCount: 0 });
});

test("a container's log has a symlink for log collectors until its pod is deleted", async () => {
  const directory = join(cluster.dir, 'data/worker-1/containers');
  const links = () => readdirSync(directory).filter((name) => name.startsWith('linked_'));
  await cluster.kubectl('apply -f -', pod('linked', 'command: [sh, -c, "echo collected; sleep infinity"]'));
  await ready('linked');
  const id = (await get('linked')).status!.containerStatuses![0]!.containerID!.split('://')[1];
  await expect.poll(links).toEqual([`linked_default_main-${id}.log`]);
  await expect.poll(() => readFileSync(join(directory, links()[0]!), 'utf8')).toContain('stdout F collected');
  await cluster.kubectl('delete pod linked');
  await expect.poll(links).toEqual([]);
});

test('exec accepts an argument of 40,000 characters', async () => {
  const word = 'a'.repeat(40_000);
  expect(await cluster.kubectl(`exec sized -- echo ${word}`)).toBe(`${word}\n`);
});

test('hostnameOverride sets the host name, and hostAliases also apply on the host network', async () => {
  const sleeping = 'command: [sleep, infinity]';
  const aliases = '  hostNetwork: true\n  hostAliases: [{ ip: 192.0.2.9, hostnames: [x, z] }]';
  const override = '  hostnameOverride: db.example.org\n  hostname: other\n  subdomain: sub';
  await cluster.kubectl('apply -f -', `${pod('named', sleeping, override)}\n---${pod('aliased', sleeping, aliases)}`);
  await Promise.all(['named', 'aliased'].map(ready));
  expect(await cluster.kubectl('exec named -- hostname')).toBe('db.example.org\n');
  expect(await cluster.kubectl('exec named -- cat /etc/hosts')).toMatch(/^[\d.]+\tdb\.example\.org$/m);
  const hosts = await cluster.kubectl('exec aliased -- cat /etc/hosts');
  expect(hosts).toContain(readFileSync('/etc/hosts', 'utf8').trimEnd());
  expect(hosts).toContain('192.0.2.9\tx\tz\n');
  await cluster.kubectl('delete pod named aliased');
});

test('exec can request only standard error', async () => {
  const config = new KubeConfig();
  config.loadFromFile(cluster.kubeconfig);
  const stderr = new PassThrough();
  const command = ['sh', '-c', 'head -c 300000 /dev/zero; echo warned >&2'];
  const status = await new Promise((resolve, reject) =>
    new Exec(config).exec('default', 'sized', 'main', command, null, stderr, null, false, resolve).catch(reject),
  );
  expect(status).toMatchObject({ status: 'Success' });
  expect(String(stderr.read())).toBe('warned\n');
});

test('a mounted Secret is not on disk in plain text, other users cannot list the data directories, and key rotation re-encrypts it', async () => {
  const text = 'correct-horse-battery-staple';
  await cluster.kubectl(`create secret generic login --from-literal=password=${text}`);
  const volume = '  volumes: [{ name: s, secret: { secretName: login } }]';
  const mounts = '[{ name: s, mountPath: /s }, { name: s, mountPath: /password, subPath: password }]';
  await cluster.kubectl('apply -f -', pod('reader', `command: [sleep, infinity], volumeMounts: ${mounts}`, volume));
  await ready('reader');
  expect(await cluster.kubectl('exec reader -- cat /s/password /password')).toBe(text + text);

  // Skips tmpfs, because the cluster's directory also contains tmpfs mounts and single files mounted from them.
  const onDisk = ['-xdev', '-type', 'f', '!', '-fstype', 'tmpfs'];
  const found = (pattern: string) =>
    spawnSync('find', [cluster.dir, ...onDisk, '-exec', 'grep', '-laF', pattern, '{}', '+'], { encoding: 'utf8' })
      .stdout;
  expect(found('k8s:enc:trimast:v1:')).toContain('/data/master-1/');
  expect([found(text), found(Buffer.from(text).toString('base64'))]).toEqual(['', '']);

  const folders = ['', 'data', 'logs', 'pki', ...readdirSync(join(cluster.dir, 'data')).map((name) => `data/${name}`)];
  const nobody = { uid: 65_534, gid: 65_534 };
  const listed = folders.filter((name) => spawnSync('ls', [join(cluster.dir, name)], nobody).status === 0);
  expect(listed).toEqual([]);

  const keys = async (): Promise<string[]> => {
    const { dataKeys } = JSON.parse(await cluster.must('encryption', 'status', '-o', 'json'));
    return dataKeys.map(({ id }: { id: string }) => id);
  };
  const [before] = await keys();
  expect(found(`k8s:enc:trimast:v1:${before}`)).not.toBe('');
  await cluster.must('encryption', 'rotate');
  await waitFor('there is only the new key', async () => {
    const after = await keys();
    return after.length === 1 && after[0] !== before;
  });
  await waitFor('nothing is left that the old key opens', async () => found(`k8s:enc:trimast:v1:${before}`) === '');
  expect(await cluster.kubectl('get secret login -o jsonpath={.data.password}')).toBe(
    Buffer.from(text).toString('base64'),
  );
});

test('a debug container joins a running pod and sees its processes', async () => {
  await cluster.kubectl('debug sized --image=trimast.local/busybox --target=main -c debugger -- sh -c ps');
  await waitFor('the debug container has ended', async () =>
    (await get('sized')).status?.ephemeralContainerStatuses?.some(({ state }) => state?.terminated?.exitCode === 0),
  );
  expect(await cluster.kubectl('logs sized -c debugger')).toContain('sleep infinity');
});

test('a pod that requests more than the node has is rejected, and one that exceeds its volume limit is evicted', async () => {
  await cluster.kubectl('apply -f -', pod('large', 'resources: { requests: { cpu: 1k } }', '  nodeName: worker-1'));
  const filling = pod(
    'filling',
    'command: [sh, -c, "head -c 9000000 /dev/zero > /v/x; exec sleep infinity"], volumeMounts: [{ name: v, mountPath: /v }]',
    '  volumes: [{ name: v, emptyDir: { sizeLimit: 1Mi } }]',
  );
  await cluster.kubectl('apply -f -', filling);
  const failed = async (name: string) => (await get(name)).status?.phase === 'Failed';
  await waitFor('both have failed', async () => (await failed('large')) && (await failed('filling')), 90_000);
  expect((await get('large')).status).toMatchObject({ reason: 'OutOfcpu' });
  const evicted = (await get('filling')).status;
  expect(evicted).toMatchObject({
    reason: 'Evicted',
    message: 'Usage of EmptyDir volume "v" exceeds the limit "1Mi". ',
  });
  expect(evicted?.conditions).toContainEqual(expect.objectContaining({ type: 'DisruptionTarget', status: 'True' }));
});

test('pods get Service environment variables, and kubectl top shows usage', async () => {
  await cluster.kubectl('create service clusterip my-db --tcp=5432:5432');
  await cluster.kubectl('apply -f -', pod('told', 'command: [sh, -c, "env; exec sleep infinity"]'));
  await ready('told');
  const log = await cluster.kubectl('logs told');
  expect(log).toMatch(/^MY_DB_SERVICE_PORT=5432$/m);
  expect(log).toMatch(/^KUBERNETES_SERVICE_HOST=\d+/m);
  await waitFor('usage of the node', async () => (await cluster.kubectl('top node')).includes('worker-1'));
  await waitFor('usage of the pod', async () => (await cluster.kubectl('top pod --containers')).includes('told'));
});

test('a pod gets a user namespace if the runtime supports it, and an event with the reason otherwise', async () => {
  const node = await cluster.json<Node>('get node worker-1');
  const handler = node.status?.runtimeHandlers?.find(({ name }) => !name);
  const container =
    'command: [sh, -c, "cat /proc/self/uid_map; id -u; echo x > /v/x; exec sleep infinity"], volumeMounts: [{ name: v, mountPath: /v }]';
  const more = '  hostUsers: false\n  volumes: [{ name: v, emptyDir: {} }]';
  for (const name of ['own-1', 'own-2']) await cluster.kubectl('apply -f -', pod(name, container, more));
  if (!handler?.features?.userNamespaces) {
    const events = () => cluster.kubectl('get events --field-selector reason=FailedCreatePodSandBox');
    await waitFor('the event', async () => (await events()).includes('does not support user namespaces'));
    return;
  }
  await Promise.all(['own-1', 'own-2'].map(ready));
  const firstIds = new Set<string>();
  for (const name of ['own-1', 'own-2']) {
    const [map = '', user] = (await cluster.kubectl(`logs ${name}`)).split('\n');
    const [inside, outside, length] = map.trim().split(/\s+/);
    expect([inside, length, user]).toEqual(['0', '65536', '0']);
    firstIds.add(outside!);
    const { uid } = (await get(name)).metadata!;
    const written = statSync(join(cluster.dir, 'data/worker-1/pods', uid!, 'volumes/v/x'));
    // Files of the pod's root user are stored as UID 0 whatever the ID mapping, so a later sandbox sees the same owner.
    expect(written.uid).toBe(0);
  }
  expect(firstIds.size).toBe(2);
  expect(firstIds).not.toContain('0');
});
