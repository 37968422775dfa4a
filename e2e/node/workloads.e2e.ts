/**
 * Tests that DaemonSets, StatefulSets and Jobs run their pods, and that stock kubectl rolls DaemonSets and StatefulSets
 * out and back.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster } from '../support/cluster.ts';
import { workload } from './workload.ts';

const cluster = new Cluster();
const kubectl = (args: string, input?: string) => cluster.kubectl(args, input);

beforeAll(() => cluster.up('--masters', '1', '--workers', '2'));
afterAll(() => cluster.destroy());

test.each([
  ['DaemonSet', 'ds/agent', workload('DaemonSet', 'agent', {})],
  ['StatefulSet', 'sts/db', workload('StatefulSet', 'db', { replicas: 2, serviceName: 'db' })],
])('a %s is rolled out, updated, rolled back and restarted', async (_, name, manifest) => {
  const app = name.split('/')[1];
  const settings = () => kubectl(`get pods -l app=${app} -o jsonpath={.items[*].spec.containers[*].env[*].value}`);
  await kubectl('apply -f -', manifest);
  await kubectl(`rollout status ${name} --timeout=120s`);
  await kubectl(`set env ${name} A=x`);
  await kubectl(`rollout status ${name} --timeout=120s`);
  expect(await settings()).toBe('x x');
  expect(await kubectl(`rollout history ${name}`)).toMatch(/\n1 .*\n2 /);
  await kubectl(`rollout undo ${name}`);
  await kubectl(`rollout status ${name} --timeout=120s`);
  expect(await settings()).toBe('');
  await kubectl(`rollout restart ${name}`);
  await kubectl(`rollout status ${name} --timeout=120s`);
  expect(await kubectl(`rollout history ${name}`)).toMatch(/\n2 .*\n3 .*\n4 /);
});

test('a drain leaves only the DaemonSet pod on the node, and the StatefulSet becomes ready again', async () => {
  const node = (await kubectl('get pod db-0 -o jsonpath={.spec.nodeName}')).trim();
  await kubectl(`drain ${node} --ignore-daemonsets --delete-emptydir-data --timeout=120s`);
  expect(await kubectl(`get pods --field-selector spec.nodeName=${node} -o name`)).toMatch(/^pod\/agent-\w+\s*$/);
  await kubectl('rollout status sts/db --timeout=120s');
  await kubectl(`uncordon ${node}`);
});

test('Jobs complete, and an indexed Job runs each index', async () => {
  await kubectl('create job once --image=trimast.local/busybox -- true');
  await kubectl('wait --for=condition=Complete job/once --timeout=120s');
  const container = {
    name: 'main',
    image: 'trimast.local/busybox',
    command: ['sh', '-c', 'echo $JOB_COMPLETION_INDEX'],
  };
  const spec = { completionMode: 'Indexed', completions: 3, parallelism: 2, ttlSecondsAfterFinished: 600 };
  const template = { spec: { restartPolicy: 'Never', containers: [container] } };
  const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'each' }, spec: { ...spec, template } };
  await kubectl('apply -f -', JSON.stringify(job));
  await kubectl('wait --for=condition=Complete job/each --timeout=120s');
  const logs = await kubectl('logs -l batch.kubernetes.io/job-name=each');
  expect(logs.trim().split('\n').sort()).toEqual(['0', '1', '2']);
  await kubectl('delete job each once --timeout=60s');
});
