import { expect, it, onTestFinished } from 'vitest';
import { resources } from '../../api/types.ts';
import { harness, ManualClock } from '../testing/harness.ts';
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
