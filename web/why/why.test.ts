import { expect, test } from 'vitest';
import type { KubernetesObject } from '../api/object.ts';
import { defaultContainer } from '../logs/attempts.ts';
import type { ContainerState, Pod } from '../pod/types.ts';
import { reasonsOf, type Warning } from './reasons.ts';
import { mayBeUnhealthy, unreadyPods, workloadReasons } from './workload.ts';

const main = { name: 'main', image: 'shop:9', resources: { limits: { memory: '64Mi' } } };
const pod = (status: object, spec: object = {}): Pod => ({
  metadata: { name: 'web' },
  spec: { containers: [main], ...spec },
  status,
});
const container = (state: ContainerState, more: object = {}) =>
  pod({ phase: 'Running', containerStatuses: [{ name: 'main', state, ...more }] });
const textsOf = (object: Pod, ...warnings: Warning[]) =>
  reasonsOf(object, warnings).map(({ text, detail }) => [text, detail]);
const crashing = { waiting: { reason: 'CrashLoopBackOff', message: 'back-off 40s' } };
const exited = (terminated: object) => ({ lastState: { terminated } });
const probe = (message: string, atMs: number, name = 'main') => {
  return { reason: 'Unhealthy', message, atMs, fieldPath: `spec.containers{${name}}` };
};

test('scheduling, image and crash problems are named', () => {
  const unplaced = { type: 'PodScheduled', status: 'False', message: '0/3 nodes are available: 3 Insufficient cpu.' };
  expect(textsOf(pod({ conditions: [unplaced] }))).toEqual([['The pod cannot be scheduled.', unplaced.message]]);
  const pulling = { waiting: { reason: 'ImagePullBackOff', message: 'no such tag' } };
  // An earlier exit must not be reported as the reason for the current wait.
  expect(textsOf(container(pulling, exited({ exitCode: 0 })))).toEqual([
    ['Container main cannot pull image shop:9.', 'no such tag'],
  ]);
  expect(textsOf(container(crashing, exited({ exitCode: 3 })))).toEqual([
    ['Container main keeps crashing, most recently with exit code 3.', 'back-off 40s'],
  ]);
  expect(textsOf(container(crashing, exited({ exitCode: 137, reason: 'OOMKilled' })))[0]![1]).toContain(
    'limit is 64Mi',
  );
});

test('for a running container that is not ready, its own latest probe failure is shown', () => {
  const warnings = [probe('old', 1), probe('Readiness probe failed: 500', 2), probe('another', 3, 'side')];
  expect(textsOf(container({ running: {} }), ...warnings)).toEqual([
    ['Container main is running but not ready.', 'Readiness probe failed: 500'],
  ]);
});

test('a liveness failure explains an exit only if it came shortly before', () => {
  const killed = container(crashing, exited({ exitCode: 137, finishedAt: new Date(600_000).toISOString() }));
  expect(textsOf(killed, probe('Liveness probe failed', 590_000))[0]![1]).toBe('Liveness probe failed');
  expect(textsOf(killed, probe('Liveness probe failed', 1_000))[0]![1]).toBe('back-off 40s');
});

test('a running init container is not blamed on probes, and its log opens first', () => {
  const initializing = pod(
    {
      initContainerStatuses: [{ name: 'wait', containerID: 'c1', state: { running: {} } }],
      containerStatuses: [{ name: 'main', state: { waiting: { reason: 'PodInitializing' } } }],
    },
    { initContainers: [{ name: 'wait' }, { name: 'later' }] },
  );
  expect(reasonsOf(initializing, [])).toEqual([
    {
      text: 'Init container wait has not finished.',
      detail: 'The other containers start after it completes.',
      log: { container: 'wait', isPrevious: false },
    },
  ]);
  expect(defaultContainer([initializing])).toBe('wait');
  expect(defaultContainer([initializing, container({ running: {} }, { containerID: 'c2' })])).toBe('main');
});

test('no problem is reported for a healthy or starting pod, unless a setup step such as a volume mount fails', () => {
  expect(textsOf(container({ running: {} }, { ready: true }))).toEqual([]);
  expect(textsOf(pod({ phase: 'Succeeded' }))).toEqual([]);
  const starting = container({ waiting: { reason: 'ContainerCreating' } });
  expect(textsOf(starting)).toEqual([]);
  const mount = { reason: 'FailedMount', message: 'no secret "keys"', atMs: 1 };
  expect(textsOf(starting, mount, { reason: 'DNSConfigForming', atMs: 2 })).toEqual([
    ['A volume cannot be mounted.', 'no secret "keys"'],
  ]);
});

test('a workload without pods reports why the pods cannot be created', () => {
  const workload = (status: object) =>
    ({ metadata: { name: 'web' }, spec: { replicas: 2 }, status }) as KubernetesObject;
  const refused = workload({ conditions: [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }] });
  expect(workloadReasons('deployments.apps', refused, [])[0]?.detail).toBe('exceeded quota');
  const events = [{ reason: 'FailedCreate', message: 'no service account', atMs: 1 }];
  expect(mayBeUnhealthy('statefulsets.apps', workload({}))).toBe(true);
  expect(workloadReasons('statefulsets.apps', workload({}), events)[0]?.detail).toBe('no service account');
  expect(workloadReasons('statefulsets.apps', workload({ replicas: 2 }), events)).toEqual([]);
  expect(mayBeUnhealthy('statefulsets.apps', workload({ replicas: 2, readyReplicas: 2 }))).toBe(false);
  const retried = workload({ failed: 1, conditions: [{ type: 'Complete', status: 'True' }] });
  expect(mayBeUnhealthy('jobs.batch', retried)).toBe(false);
});

test('unreadyPods lists one pod of each status first', () => {
  const columns = ['Ready', 'Status'].map((name) => ({ name, type: 'string', description: '', priority: 0 }));
  const rows = ['1/1 Running', '0/1 Pending', '0/1 Pending', '0/1 Completed', '1/2 Error'].map((text, index) => {
    return { key: '', namespace: '', name: `p${index}`, cells: text.split(' '), text };
  });
  expect(unreadyPods(columns, rows).map(({ name }) => name)).toEqual(['p1', 'p4', 'p2']);
});
