/**
 * Runs `trimast scheduler` as kube-scheduler's user against an API server without a scheduler. One of two instances is
 * active, and the other takes over.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, test } from 'vitest';
import type { Event } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { stockKubeconfig } from '../support/stock-components.ts';

const launcher = resolve(import.meta.dirname, '../../trimast');
const cluster = new Cluster();
const schedulers: ChildProcess[] = [];

async function startOne(): Promise<ChildProcess> {
  const times = ['lease-duration=4s', 'renew-deadline=3s', 'retry-period=500ms'].map((one) => `--leader-elect-${one}`);
  const kubeconfig = await stockKubeconfig('system:kube-scheduler', cluster);
  const log = openSync(join(cluster.dir, `scheduler-${schedulers.length}.log`), 'a');
  const args = ['scheduler', `--kubeconfig=${kubeconfig}`, '--secure-port=0', ...times];
  const child = spawn(launcher, args, { stdio: ['ignore', log, log] });
  closeSync(log);
  schedulers.push(child);
  return child;
}

const holder = async () => {
  const { spec } = await cluster.json<{ spec: { holderIdentity?: string } }>('-n kube-system get lease kube-scheduler');
  return spec.holderIdentity || undefined;
};

beforeAll(async () => {
  await cluster.up('--masters', '1', '--workers', '0', '--hollow', '2', '--disable', 'scheduler');
});
afterAll(async () => {
  for (const child of schedulers) child.kill('SIGKILL');
  await cluster.destroy();
});

test('a standalone scheduler binds pending pods, and a second scheduler takes over when the first is killed', async () => {
  await cluster.kubectl('create deployment web --image=none --replicas=10');
  const first = await startOne();
  await cluster.kubectl('rollout status deployment/web --timeout=60s');
  const events = () => cluster.json<{ items: Event[] }>('get events --field-selector reason=Scheduled');
  await waitFor('an event for each pod', async () => (await events()).items.length === 10);
  const before = await waitFor('a holder of the lease', holder);
  await startOne();
  first.kill('SIGKILL');
  await waitFor('another holder', async () => {
    const now = await holder();
    return now !== undefined && now !== before;
  });
  await cluster.kubectl('scale deployment/web --replicas=20');
  await cluster.kubectl('rollout status deployment/web --timeout=60s');
});
