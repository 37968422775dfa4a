/**
 * Runs `trimast controllers` against a master whose built-in controllers are disabled. The process uses only HTTPS, as
 * it would with any other API server.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cluster, waitFor } from '../support/cluster.ts';
import { networkOf, stockKubeconfig } from '../support/stock-components.ts';

const launcher = join(import.meta.dirname, '../../trimast');
const cluster = new Cluster();
const programs: Program[] = [];

interface Program {
  readonly child: ChildProcess;
  /** Returns the log, parsed into one object per line. */
  log(): { msg: string; port?: number; error?: string }[];
}

async function start(name: string): Promise<Program> {
  const pki = join(cluster.dir, 'pki');
  const { podCidr, nodeCidrMaskSize } = networkOf(cluster);
  const flags = [
    `--kubeconfig=${await stockKubeconfig('system:kube-controller-manager', cluster)}`,
    '--secure-port=0',
    ...[`--root-ca-file=${join(pki, 'ca.crt')}`, '--controllers=*,bootstrapsigner'],
    ...['--allocate-node-cidrs=true', `--cluster-cidr=${podCidr}`, `--node-cidr-mask-size-ipv4=${nodeCidrMaskSize}`],
    `--service-account-private-key-file=${join(pki, 'service-account.key')}`,
  ];
  const file = join(cluster.dir, `${name}.log`);
  const output = openSync(file, 'a');
  const child = spawn(launcher, ['controllers', ...flags], { stdio: ['ignore', output, output] });
  closeSync(output);
  const program: Program = {
    child,
    log: () =>
      readFileSync(file, 'utf8')
        .split('\n')
        .filter((line) => line.startsWith('{') && line.endsWith('}'))
        .map((line) => JSON.parse(line)),
  };
  programs.push(program);
  return program;
}

/**
 * The timeout for a controller process to start or take over. It is long, because a busy machine starts processes
 * slowly.
 */
const patienceMs = 120_000;
const said = (program: Program, text: string) => program.log().some(({ msg }) => msg.includes(text));
const exitOf = (child: ChildProcess) => new Promise<number | null>((resolve) => child.once('exit', resolve));

beforeAll(() => cluster.up('--masters', '1', '--workers', '1', '--disable', 'controllers'));
afterAll(async () => {
  for (const { child } of programs) if (child.exitCode === null) child.kill('SIGKILL');
  await cluster.destroy();
});

test('standalone controllers reconcile a Deployment, a Service and a namespace, and a standby instance takes over after SIGTERM', async () => {
  const first = await start('first');
  await waitFor('the first to lead', async () => said(first, 'loops start'), patienceMs);
  const second = await start('second');
  await cluster.kubectl('wait --for=condition=Ready nodes --all --timeout=120s');
  await cluster.kubectl('create deployment d --image=trimast.local/busybox --replicas=2 -- sleep infinity');
  await cluster.kubectl('expose deployment d --port=80');
  await cluster.kubectl('rollout status deployment/d --timeout=120s');
  const slices = await cluster.kubectl('get endpointslices -l kubernetes.io/service-name=d -o name');
  expect(slices).toContain('endpointslice');

  await waitFor('the second to stand by', async () => said(second, 'started'), patienceMs);
  expect(said(second, 'loops start')).toBe(false);
  const exit = exitOf(first.child);
  first.child.kill('SIGTERM');
  expect(await exit).toBe(0);
  await waitFor('the second to lead', async () => said(second, 'loops start'), patienceMs);
  await cluster.kubectl('create namespace n');
  await waitFor(
    'what every namespace has',
    async () => {
      const { code } = await cluster.tryKubectl([
        '-n',
        'n',
        'get',
        'serviceaccount/default',
        'configmap/kube-root-ca.crt',
      ]);
      return code === 0;
    },
    patienceMs,
  );
  await cluster.kubectl('delete namespace n --timeout=120s');
  await cluster.kubectl('delete deployment d --timeout=120s');
  await waitFor('garbage to go', async () => (await cluster.kubectl('get pods -o name')) === '', patienceMs);
});

test('no controller logged a missing permission while running under its standard Kubernetes service account', () => {
  const missing = programs.flatMap((program) =>
    program.log().filter(({ msg }) => msg.includes('a permission is missing')),
  );
  expect(missing.map(({ error }) => error)).toEqual([]);
});
