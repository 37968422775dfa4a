/** Tests what an operator sees while disks are slow or a link drops large packets. */
import { randomBytes } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ClusterTarget } from '../../src/cli/chaos/cluster-target.ts';
import { openCluster } from '../../src/cli/local-cluster/open-cluster.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
let target: ClusterTarget;
let writes = 0;

const on = ({ address, ports }: Member, command: string) =>
  cluster.kubectl(`--server https://${address}:${ports.api} --request-timeout 20s ${command}`);
const write = (master: Member) =>
  on(master, `create configmap c${++writes} --from-literal=a=${randomBytes(2_000).toString('hex')}`);
const status = async () => (await cluster.trimast('status')).stdout;
const followerOf = async (leader: Member) =>
  (await cluster.members()).find(({ kind, name }) => kind === 'master' && name !== leader.name)!;

beforeAll(async () => {
  await cluster.up('--workers', '0');
  const local = openCluster({ dir: cluster.dir });
  target = new ClusterTarget(local.cluster, local.paths);
  await target.loadShim(async () => void (await cluster.leader()));
});

afterAll(async () => {
  target?.close();
  await cluster.destroy();
});

test('a leader behind an MTU black hole steps down and becomes not ready, and the broken link is reported', async () => {
  const leader = await cluster.leader();
  const follower = await followerOf(leader);
  await waitFor('a write', () => write(follower));
  const others = target.masters.filter((name) => name !== leader.name);
  await target.block(
    others
      .map((to) => ({ from: leader.name, to, mtuBytes: 1_400 }))
      .flatMap((link) => [link, { ...link, from: link.to, to: link.from }]),
  );
  await write(leader).catch(String);
  await waitFor('a write through another master', () => write(follower), 60_000);
  expect((await cluster.leader()).name).not.toBe(leader.name);
  await expect.poll(() => on(leader, 'get --raw /readyz').catch(String)).toContain('[-]raft');
  await expect.poll(status).toContain(`link to ${leader.name}`);
  await target.block([]);
  await waitFor('a write through the former leader', () => write(leader), 60_000);
});

test('after the leader is killed, two masters with slow disks accept writes again, and status reports a slow disk', async () => {
  const leader = await cluster.leader();
  const follower = await followerOf(leader);
  for (const master of target.masters) await target.disk(master, { type: 'slow', syncMs: 250 });
  await target.kill(leader.name);
  await waitFor('a write', () => write(follower), 60_000);
  await expect.poll(status).toContain(`${follower.name}: slow disk`);
});
