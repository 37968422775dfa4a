/**
 * Tests node settings such as taints, labels, the static CPU policy and a soft eviction threshold, as well as container
 * restart rules and pod-level resize. Needs two CPUs.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { parseCpuList } from '../../src/lib/cpu-list.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-node-settings-'));
const cluster = new Cluster();
const allCpus = cpus().map((_, id) => id);

beforeAll(async () => {
  const settings = {
    labels: { tier: 'db' },
    taints: ['dedicated=db:NoSchedule'],
    cpuManagerPolicy: 'static',
    reservedSystemCPUs: '0',
    defaultSeccompProfile: 'Unconfined',
  };
  writeFileSync(join(folder, 'agent.json'), JSON.stringify(settings));
  await cluster.up('--masters', '1', '--workers', '1', '--agent-config', join(folder, 'agent.json'));
});
afterAll(async () => {
  await cluster.destroy();
  rmSync(folder, { recursive: true, force: true });
});

const container = (name: string, more: object = {}, script = 'trap exit TERM; sleep infinity & wait') => ({
  name,
  image: 'trimast.local/busybox',
  command: ['sh', '-c', script],
  ...more,
});
const podOf = (name: string) => cluster.json<Pod>(`get pod ${name}`);

async function run(name: string, spec: object): Promise<void> {
  const tolerations = [{ key: 'dedicated', operator: 'Exists' }];
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec: { tolerations, ...spec } };
  await cluster.kubectl('apply -f -', JSON.stringify(pod));
  await cluster.kubectl(`wait pod/${name} --for=condition=Ready --timeout=120s`);
}

/** Returns a field of /proc/1/status in the pod. */
async function processStatus(pod: string, field: string): Promise<string> {
  return (await cluster.kubectl(`exec ${pod} -- grep ^${field}: /proc/1/status`)).split(':')[1]!.trim();
}
const cpusOf = async (pod: string) => parseCpuList(await processStatus(pod, 'Cpus_allowed_list'));
const runsOn = (pod: string, expected: readonly number[]) =>
  waitFor(`${pod} to run on CPUs ${expected}`, async () => (await cpusOf(pod)).join() === expected.join());

async function restartAgentWith(settings: object): Promise<void> {
  const file = join(cluster.dir, 'cluster.json');
  const stored = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...stored, agent: { ...stored.agent, ...settings } }));
  await cluster.must('restart', 'worker-1');
}

test('the node registers with its taints, labels and features', async () => {
  const { metadata, spec, status } = await cluster.json<Node>('get node worker-1');
  expect(metadata?.labels?.tier).toBe('db');
  expect(spec?.taints).toContainEqual({ key: 'dedicated', value: 'db', effect: 'NoSchedule' });
  expect(status?.declaredFeatures).toContain('RestartAllContainersOnContainerExits');
  expect(status?.nodeInfo?.runningInUserNamespace).toBeTypeOf('boolean');
  expect(status?.allocatable?.cpu).toBe(String(allCpus.length - 1));
});

test('a RestartAllContainers rule restarts all containers, including init containers', async () => {
  const volumeMounts = [{ name: 'data', mountPath: '/data' }];
  const rule = { action: 'RestartAllContainers', exitCodes: { operator: 'In', values: [42] } };
  const script = 'test $(wc -l </data/log) = 2 || exit 42; trap exit TERM; sleep infinity & wait';
  await run('rounds', {
    restartPolicy: 'Never',
    initContainers: [container('init', { volumeMounts }, 'echo init >>/data/log')],
    containers: [
      container('app', { volumeMounts, restartPolicy: 'Never', restartPolicyRules: [rule] }, script),
      container('other'),
    ],
    volumes: [{ name: 'data', emptyDir: {} }],
  });
  await waitFor('both containers to run a second time', async () => {
    const statuses = (await podOf('rounds')).status?.containerStatuses ?? [];
    return statuses.filter(({ restartCount, ready }) => restartCount === 1 && ready).length === 2;
  });
  await cluster.kubectl('delete pod rounds');
});

test('a pod-level limit is resized in place', async () => {
  const resources = (memory: string) => ({ requests: { memory: '16Mi' }, limits: { memory } });
  await run('whole', { resources: resources('32Mi'), containers: [container('app')] });
  await cluster.kubectl(
    `patch pod whole --subresource resize -p ${JSON.stringify({ spec: { resources: resources('64Mi') } })}`,
  );
  await waitFor('the new limit', async () => (await podOf('whole')).status?.resources?.limits?.memory === '64Mi');
  const files = '/sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes';
  const { stdout } = await cluster.tryKubectl(['exec', 'whole', '--', 'cat', ...files.split(' ')]);
  expect(Number(stdout)).toBe(64 * 2 ** 20);
  expect((await podOf('whole')).status?.containerStatuses?.[0]?.restartCount).toBe(0);
  await cluster.kubectl('delete pod whole');
});

test('a Guaranteed pod keeps an exclusive CPU across an agent restart, until the pod is deleted or the static CPU policy is disabled', async () => {
  const guaranteed = { containers: [container('app', { resources: { limits: { cpu: '1', memory: '32Mi' } } })] };
  // On a host without SELinux, `seLinuxOptions` has no effect, as with kubelet.
  await run('shared', { securityContext: { seLinuxOptions: { level: 's0:c1,c2' } }, containers: [container('app')] });
  expect(await processStatus('shared', 'Seccomp')).toBe('0');
  expect(await cpusOf('shared')).toEqual(allCpus);
  await run('pinned', guaranteed);
  const own = await cpusOf('pinned');
  expect(own).toHaveLength(1);
  expect(own).not.toEqual([0]);
  const rest = allCpus.filter((id) => id !== own[0]);
  await runsOn('shared', rest);

  await restartAgentWith({});
  await run('later', { containers: [container('app')] });
  expect([await cpusOf('pinned'), await cpusOf('shared'), await cpusOf('later')]).toEqual([own, rest, rest]);
  await cluster.kubectl('delete pod pinned later');
  await runsOn('shared', allCpus);

  await run('pinned', guaranteed);
  await restartAgentWith({ cpuManagerPolicy: 'none' });
  for (const pod of ['pinned', 'shared']) {
    await runsOn(pod, allCpus);
    expect((await podOf(pod)).status?.containerStatuses?.[0]?.restartCount).toBe(0);
  }
  await cluster.kubectl('delete pod pinned shared');
});

test('a soft eviction threshold evicts a pod, and gives it time to stop', async () => {
  const script = 'trap "sleep 4; exit 7" TERM; sleep infinity & wait';
  await run('slow', { containers: [container('app', {}, script)] });
  await restartAgentWith({
    housekeeping: {
      evictionSoft: { 'memory.available': '100%' },
      evictionSoftGracePeriodSeconds: { 'memory.available': 1 },
    },
  });
  await cluster.kubectl('wait pod/slow --for=jsonpath={.status.phase}=Failed --timeout=120s');
  const { status } = await podOf('slow');
  expect([status?.reason, status?.containerStatuses?.[0]?.state?.terminated?.exitCode]).toEqual(['Evicted', 7]);
});
