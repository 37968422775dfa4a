/** Tests commands when `KUBECONFIG` names a cluster other than the local cluster that they select. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { sharedCluster } from '../support/shared-cluster.ts';

const cluster = sharedCluster();
const launcher = resolve(import.meta.dirname, '../../trimast');
const staging = join(cluster.dir, 'staging.kubeconfig');
const options = (kubeconfig: string, input = '') =>
  ({ env: { ...process.env, TRIMAST_DIR: cluster.dir, KUBECONFIG: kubeconfig }, input, encoding: 'utf8' }) as const;
const inScript = (kubeconfig: string, line: string) => spawnSync(launcher, line.split(' '), options(kubeconfig));
const onTerminal = (line: string, input: string) =>
  spawnSync('script', ['-qec', `'${launcher}' ${line}`, '/dev/null'], options(staging, input));
const exists = async (name: string) => (await cluster.tryKubectl(['get', 'configmap', name])).code === 0;

beforeAll(() => {
  writeFileSync(staging, readFileSync(cluster.kubeconfig, 'utf8').replace(/https:\/\/[\d.:]+/, 'https://127.0.0.1:1'));
});

test('without a terminal, a write goes to the local cluster and warns on standard error that KUBECONFIG names another', async () => {
  await cluster.kubectl('create configmap scripted');
  const { status, stdout, stderr } = inScript(staging, 'delete configmap scripted');
  expect(stderr).toContain(`KUBECONFIG names the cluster at https://127.0.0.1:1, but this command uses the cluster in`);
  expect({ status, stdout }).toEqual({ status: 0, stdout: 'configmap "scripted" deleted from default namespace\n' });
});

test('when KUBECONFIG names another cluster, a write on a terminal requires confirmation', async () => {
  await cluster.kubectl('create configmap precious');
  expect(onTerminal('delete configmap precious', 'no\n').status).toBe(1);
  expect(onTerminal('kubectl delete configmap precious', '\n').status).toBe(1);
  expect(await exists('precious')).toBe(true);
  expect(onTerminal('delete configmap precious', 'yes\n').status).toBe(0);
  expect(await exists('precious')).toBe(false);
});

test('when KUBECONFIG names another cluster, a read on a terminal warns without asking for confirmation', () => {
  const { status, stdout } = onTerminal('get namespaces', '');
  expect(status).toBe(0);
  expect(stdout).toContain('warning: KUBECONFIG');
  expect(stdout).not.toContain('yes/no');
});

test.each(['backup restore missing.backup', 'image load missing.tar', 'stop no-such-member'])(
  'when KUBECONFIG names another cluster, "%s", which cannot follow it, asks on a terminal too',
  (line) => {
    expect(onTerminal(line, 'no\n').stdout).toMatch(/It cannot follow KUBECONFIG.*yes\/no.*canceled/s);
  },
);

test('a KUBECONFIG that names another user of the same cluster causes a warning', async () => {
  const viewer = join(cluster.dir, 'viewer.kubeconfig');
  const { clusters, contexts, users, ...rest } = await cluster.json<Record<string, object[]>>('config view --raw');
  writeFileSync(
    viewer,
    JSON.stringify({ ...rest, clusters, contexts, users: [{ ...users![0], user: { token: 't' } }] }),
  );
  expect(inScript(viewer, 'get namespaces').stderr).toContain('KUBECONFIG names a different user of the same cluster');
});

test("there is no warning if KUBECONFIG is the cluster's own kubeconfig, or if --dir is given", () => {
  expect(inScript(cluster.kubeconfig, 'get namespaces')).toMatchObject({ status: 0, stderr: '' });
  expect(inScript(staging, `get namespaces --dir ${cluster.dir}`)).toMatchObject({ status: 0, stderr: '' });
});

test('when KUBECONFIG names another cluster, "node list" on a terminal warns and lists the local cluster\'s nodes without asking', async () => {
  const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'listed' }, spec: { unschedulable: true } };
  await cluster.kubectl('create -f -', JSON.stringify(node));
  onTestFinished(async () => void (await cluster.kubectl('delete node listed')));
  const { status, stdout } = onTerminal('node list', '');
  expect(status).toBe(0);
  expect(stdout).toMatch(/^NAME +STATUS /m);
  expect(stdout).toMatch(/^listed +\S*SchedulingDisabled /m);
  expect(stdout).toContain('warning: KUBECONFIG');
  expect(stdout).not.toContain('yes/no');
});
