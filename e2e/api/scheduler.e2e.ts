/**
 * Tests the scheduler through kubectl on hollow nodes: preemption with disruption budgets and events, spreading, device
 * allocation, and the `explain` command.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
/** A resource that no other pod requests. */
const token = 'example.com/token';

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--hollow', '3');
  const { items } = await cluster.json<{ items: Node[] }>('get nodes');
  for (const [index, { metadata }] of items.entries()) {
    await cluster.kubectl(`label node ${metadata!.name} zone=${index}`);
    const amounts = { [token]: '2' };
    const patch = JSON.stringify({ status: { capacity: amounts, allocatable: amounts } });
    await cluster.kubectl(`patch node ${metadata!.name} --subresource=status --type=merge -p ${patch}`);
  }
  await cluster.kubectl('create priorityclass high --value=1000');
  await cluster.kubectl('create priorityclass low --value=1');
});

afterAll(async () => {
  await cluster.destroy();
});

const manifest = (name: string, priorityClassName: string, tokens: number, spec = '') => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, labels: { app: ${name.replace(/-\d+$/, '')} } }
spec:
  priorityClassName: ${priorityClassName}
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: none
    resources: { limits: { ${token}: ${tokens} } }
  ${spec}
---`;
const pod = (name: string) => cluster.json<Pod>(`get pod ${name}`);

test('high-priority pods preempt low-priority pods, except those that a disruption budget protects', async () => {
  const guarded = `
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: guarded }
spec: { maxUnavailable: 0, selector: { matchLabels: { app: guarded } } }
---`;
  const low = ['guarded-1', 'free-1', 'free-2'].map((name) => manifest(name, 'low', 2)).join('');
  await cluster.kubectl('apply -f -', guarded + low);
  await cluster.kubectl('wait pod --all --for=condition=Ready --timeout=60s');
  await cluster.kubectl('apply -f -', manifest('urgent-1', 'high', 2) + manifest('urgent-2', 'high', 2));
  await cluster.kubectl('wait pod/urgent-1 pod/urgent-2 --for=condition=Ready --timeout=60s');
  expect((await pod('guarded-1')).status?.phase).toBe('Running');
  const { items } = await cluster.json<{ items: Pod[] }>('get pods');
  expect(items.map(({ metadata }) => metadata?.name).sort()).toEqual(['guarded-1', 'urgent-1', 'urgent-2']);
  await waitFor('the event of a preempted pod', async () =>
    (await cluster.kubectl('get events --field-selector reason=Preempted')).includes('Preempted by pod'),
  );
});

test('explain shows why each node rejects a pending pod, and describe shows a one-sentence summary', async () => {
  await cluster.kubectl('apply -f -', manifest('late-1', 'low', 1, 'nodeSelector: { zone: "0" }'));
  await waitFor('the condition', async () => (await pod('late-1')).status?.conditions?.[0]?.reason === 'Unschedulable');
  const sentence = `1 Insufficient ${token}, 2 node(s) didn't match Pod's node affinity/selector.`;
  await waitFor('the event', async () => (await cluster.kubectl('describe pod late-1')).includes(sentence));
  const explained = await cluster.must('explain', 'late-1');
  expect(explained).toContain('default/late-1 waits. 0/3 nodes are available');
  expect(explained.match(/NodeAffinity: /g)).toHaveLength(2);
  expect(explained.match(/NodeResourcesFit: /g)).toHaveLength(1);
});

test('pods with a topology spread constraint preempt only on nodes where all of them can then run', async () => {
  await cluster.kubectl('delete pod --all');
  await cluster.kubectl('label node -l zone!=2 hall=large');
  await cluster.kubectl('label node -l zone=2 hall=small');
  await cluster.kubectl('create priorityclass middle --value=10');
  // Preempting the two victims on the nodes labeled hall=large would cost the least, but would violate the spread
  // constraint. The victims remain until their finalizer is removed.
  const victims = ['low', 'low', 'middle'].map((priority, zone) =>
    manifest(`victim-${zone}`, priority, 2, `nodeSelector: { zone: "${zone}" }`),
  );
  await cluster.kubectl(
    'apply -f -',
    victims.join('').replaceAll('metadata: {', 'metadata: { finalizers: [example.com/wait],'),
  );
  await cluster.kubectl('wait pod --all --for=condition=Ready --timeout=60s');
  const constraint =
    '{ maxSkew: 1, topologyKey: hall, whenUnsatisfiable: DoNotSchedule, labelSelector: { matchLabels: { app: apart } } }';
  const apart = [1, 2].map((index) =>
    manifest(`apart-${index}`, 'high', 2, `topologySpreadConstraints: [${constraint}]`),
  );
  await cluster.kubectl('apply -f -', apart.join(''));
  const victimsNow = async () => (await cluster.json<{ items: Pod[] }>('get pods -l app=victim')).items;
  const preempted = async () =>
    (await victimsNow()).filter(({ status }) =>
      status?.conditions?.some(({ reason }) => reason === 'PreemptionByScheduler'),
    );
  await waitFor('two victims', async () => (await preempted()).length >= 2);
  for (const { metadata } of await victimsNow())
    await cluster.kubectl(`patch pod ${metadata!.name} --type=merge -p {"metadata":{"finalizers":null}}`);
  await cluster.kubectl('wait pod -l app=apart --for=condition=Ready --timeout=60s');
  const staying = (await victimsNow()).filter(({ metadata }) => !metadata?.deletionTimestamp);
  expect(staying.map(({ spec }) => spec?.priorityClassName)).toEqual(['low']);
});

test('a Deployment is spread over zones by its constraint', async () => {
  await cluster.kubectl('delete pod --all');
  const deployment = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: even }
spec:
  replicas: 30
  selector: { matchLabels: { app: even } }
  template:
    metadata: { labels: { app: even } }
    spec:
      topologySpreadConstraints:
      - { maxSkew: 1, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, labelSelector: { matchLabels: { app: even } } }
      containers: [{ name: main, image: none }]
`;
  await cluster.kubectl('apply -f -', deployment);
  await cluster.kubectl('rollout status deployment/even --timeout=60s');
  const { items } = await cluster.json<{ items: Pod[] }>('get pods -l app=even');
  const counts = Map.groupBy(items, ({ spec }) => spec?.nodeName);
  expect([...counts.values()].map((pods) => pods.length)).toEqual([10, 10, 10]);
});

test('the example pod in docs/use/devices.md gets the only matching device, and a second pod gets it once the first is deleted', async () => {
  const page = readFileSync(new URL('../../docs/use/devices.md', import.meta.url), 'utf8');
  const example = /```yaml\n(.*?)```/s.exec(page)![1]!;
  const { items } = await cluster.json<{ items: Node[] }>('get nodes');
  const names = items.map(({ metadata }) => metadata!.name!);
  const slice = (node: string, index: number) => `
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: { name: ${node} }
spec:
  driver: gpu.example.com
  nodeName: ${node}
  pool: { name: ${node}, generation: 1, resourceSliceCount: 1 }
  devices: [{ name: gpu-0, capacity: { memory: { value: ${index === 1 ? 80 : 16}Gi } } }]
---`;
  await cluster.kubectl('apply -f -', `${names.map(slice).join('')}\n${example}`);
  await cluster.kubectl('wait pod/train --for=condition=Ready --timeout=60s');
  expect((await pod('train')).spec?.nodeName).toBe(names[1]);
  expect(await cluster.kubectl('get resourceclaims')).toMatch(/train-gpu-\w{5} +allocated,reserved/);

  await cluster.kubectl('apply -f -', example.replace('name: train', 'name: next'));
  const sentence = '0/3 nodes are available: 3 cannot allocate all claims.';
  await waitFor('the event', async () => (await cluster.kubectl('describe pod next')).includes(sentence));
  expect((await cluster.must('explain', 'next')).match(/DynamicResources: cannot allocate/g)).toHaveLength(3);
  await cluster.kubectl('delete pod train');
  await cluster.kubectl('wait pod/next --for=condition=Ready --timeout=60s');
  await waitFor('the first claim to go', async () => !(await cluster.kubectl('get resourceclaims')).includes('train-'));
  expect(await cluster.kubectl('get --raw /metrics')).toContain(
    'scheduler_plugin_execution_duration_seconds_count{plugin="DynamicResources",extension_point="PreBind",status="Success"} 2',
  );
});
