import { expect, test } from 'vitest';
import { containersIn, describeExit, describeState, resourceRows, settingsOf } from './containers.ts';
import { readUsage, withUsage } from './usage.ts';

test('containers are listed in start order, each with its role and state', () => {
  const found = containersIn({
    spec: {
      containers: [{ name: 'main' }, { name: 'late' }],
      initContainers: [{ name: 'migrate' }, { name: 'proxy', restartPolicy: 'Always' }],
    },
    status: {
      initContainerStatuses: [
        { name: 'proxy', ready: true, state: { running: {} } },
        { name: 'migrate', state: { terminated: { exitCode: 0, reason: 'Completed' } } },
      ],
      containerStatuses: [{ name: 'main', state: { waiting: { reason: 'CrashLoopBackOff' } } }],
    },
  });
  expect(found.map((one) => [one.spec.name, one.role, ...Object.values(describeState(one))])).toEqual([
    ['migrate', 'init', 'Terminated: exit code 0 (Completed)', 'plain'],
    ['proxy', 'sidecar', 'Running, ready', 'good'],
    ['main', 'app', 'Waiting: CrashLoopBackOff', 'bad'],
    ['late', 'app', 'Not started', 'busy'],
  ]);
});

test('describeExit adds the reason, or the signal if the reason is only "Error"', () => {
  const exits = [
    { exitCode: 137, reason: 'OOMKilled' },
    { exitCode: 137, reason: 'Error' },
    { exitCode: 3, reason: 'Error' },
  ];
  expect(exits.map(describeExit)).toEqual(['exit code 137 (OOMKilled)', 'exit code 137 (SIGKILL)', 'exit code 3']);
});

test('usage is compared with the limit', () => {
  const resources = { requests: { cpu: '100m' }, limits: { memory: '64Mi', 'example.com/gpu': '1' } };
  expect(resourceRows(resources, { cpuCores: 0.012, memoryBytes: 48 * 2 ** 20 })).toEqual([
    { name: 'CPU', usage: '12m', request: '100m' },
    { name: 'Memory', usage: '48Mi', limit: '64Mi', share: 0.75 },
    { name: 'example.com/gpu', limit: '1' },
  ]);
});

test("a container's settings show its command with shell quoting, and the source of each environment variable", () => {
  const settings = settingsOf({
    name: 'main',
    command: ['sh', '-c', "echo 'hi'"],
    envFrom: [{ configMapRef: { name: 'app' } }],
    env: [{ name: 'EMPTY' }, { name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'pw' } } }],
    readinessProbe: { httpGet: { port: 80, path: '/ready' }, periodSeconds: 5 },
  });
  expect(settings).toEqual([
    { name: 'Command', lines: ["sh -c 'echo '\\''hi'\\'''"] },
    { name: 'Environment', lines: ['* from ConfigMap app', 'EMPTY=', 'PASSWORD from Secret db, key pw'] },
    { name: 'Readiness probe', lines: ['HTTP GET :80/ready, every 5s, failure threshold 3'] },
  ]);
});

test('a row shows the total usage of its containers, and a pod with the same name in another namespace gets none', () => {
  const container = (name: string) => ({ name, usage: { cpu: '6000000n', memory: '2048Ki' } });
  const usage = readUsage([{ metadata: { namespace: 'a', name: 'web' }, containers: ['x', 'y'].map(container) }]);
  const row = (namespace: string) => ({ key: `${namespace}/web`, namespace, name: 'web', cells: ['web'], text: '' });
  expect(withUsage([row('a'), row('b')], usage).map(({ cells }) => cells)).toEqual([['web', '12m', '4Mi'], ['web']]);
});
