import { expect, it, onTestFinished } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { harness, ManualClock } from '../testing/harness.ts';
import { nodeOf } from '../testing/objects.ts';
import { nodeLeases } from './node-leases.ts';

it('a stalled watch does not make a node look lost', async () => {
  const clock = new ManualClock(0);
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  const keyOf = (name: string) => ({ namespace: 'kube-node-lease', name });
  const nodes = ['alive', 'dead'];
  for (const name of nodes) client.seed(resources.leases, { metadata: keyOf(name), spec: { renewTime: 'first' } });
  const lastSeen = nodeLeases(context.informers, clock, { client, graceMs: 50_000 });
  expect(await lastSeen(nodes)).toEqual([0, 0]);
  client.holdWatches(resources.leases);
  await client.patch(resources.leases, keyOf('alive'), 'merge', { spec: { renewTime: 'second' } });
  clock.advance(50_000);
  expect(await lastSeen(nodes)).toEqual([0, 50_000]);

  client.calls.splice(0);
  clock.advance(1_000);
  expect(await lastSeen(nodes)).toEqual([1_000, 51_000]);
  expect(client.calls.filter(({ verb }) => verb === 'list')).toEqual([]);
  clock.advance(50_000);
  expect(await lastSeen(nodes)).toEqual([51_000, 101_000]);
});

it.each([
  ['an expired Lease and a new status heartbeat', true, { lastHeartbeatTime: '1970-01-01T00:01:00Z' }, 1_000],
  ['no Lease and a new status heartbeat', false, { lastHeartbeatTime: '1970-01-01T00:01:00Z' }, 1_000],
  ['an expired Lease and a status that the controller wrote', true, { status: 'Unknown' }, 61_000],
  ['no Lease and a status that the controller wrote', false, { status: 'Unknown' }, -1],
])('measures the silence of a node with %s', async (_, hasLease, change, expected) => {
  const clock = new ManualClock(0);
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  client.seed(resources.nodes, nodeOf('n'));
  if (hasLease) client.seed(resources.leases, { metadata: { namespace: 'kube-node-lease', name: 'n' }, spec: {} });
  const lastSeen = nodeLeases(context.informers, clock, { client, graceMs: 50_000 });
  await client.idle();
  clock.advance(60_000);
  client.change<Node>(
    resources.nodes,
    { name: 'n' },
    ({ status }) => void Object.assign(status!.conditions![0]!, change),
  );
  await client.idle();
  clock.advance(1_000);
  expect(await lastSeen(['n'])).toEqual([expected]);
});
