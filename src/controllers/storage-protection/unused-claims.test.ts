import { expect, it, onTestFinished } from 'vitest';
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { timestamp } from '../shared/time.ts';
import { harness, ManualClock } from '../testing/harness.ts';
import { unusedCondition } from './plan.ts';
import { unusedClaimsController } from './unused-claims.ts';

const claims = resources.persistentVolumeClaims;

function start(phases: readonly string[]) {
  const clock = new ManualClock(0);
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  for (const [index, phase] of phases.entries())
    client.seed(claims, { metadata: { namespace: 'default', name: `data-${index}` }, spec: {}, status: { phase } });
  void unusedClaimsController(context).run();
  const after = async (ms: number) => {
    await client.idle();
    clock.advance(ms);
    await client.idle();
    return client.all<PersistentVolumeClaim>(claims).map(unusedCondition);
  };
  return { client, after };
}

it('a bound claim becomes Unused when its last pod finishes', async () => {
  const { client, after } = start(['Bound', 'Pending']);
  expect(await after(5_000)).toMatchObject([{ status: 'True', lastTransitionTime: timestamp(0) }, undefined]);
  const metadata = { namespace: 'default', name: 'waiting' };
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data-0' } }];
  client.seed<Pod>(resources.pods, { metadata, spec: { containers: [], volumes } });
  expect((await after(5_000))[0]).toMatchObject({ status: 'False', reason: 'PodUsingPVC' });
  await client.patch(resources.pods, metadata, 'merge', { status: { phase: 'Succeeded' } }, 'status');
  expect((await after(60_000))[0]).toMatchObject({ status: 'True', lastTransitionTime: timestamp(10_000) });
});

it('an ephemeral volume uses only the claim that its pod owns', async () => {
  const { client, after } = start(['Bound']);
  const spec = { containers: [], volumes: [{ name: '0', ephemeral: {} }] };
  const pod = client.seed<Pod>(resources.pods, { metadata: { namespace: 'default', name: 'data' }, spec });
  expect((await after(0))[0]?.status).toBe('True');
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Pod', name: 'data', uid: pod.metadata!.uid }];
  await client.patch(claims, { namespace: 'default', name: 'data-0' }, 'merge', { metadata: { ownerReferences } });
  expect((await after(0))[0]?.status).toBe('False');
});

it('adds the Unused condition to existing claims at a rate of 20 per second', async () => {
  const { after } = start(Array(50).fill('Bound'));
  expect((await after(999)).filter(Boolean)).toHaveLength(20);
  expect((await after(2_000)).filter(Boolean)).toHaveLength(50);
});

it('a forbidden write is tried again after half an hour', async () => {
  const { client, after } = start(['Bound']);
  client.intercept = ({ verb }) => {
    if (verb === 'update') throw new ApiError('Forbidden', 'cannot update persistentvolumeclaims/status');
    return undefined;
  };
  await after(0);
  client.intercept = undefined;
  expect(await after(29 * 60_000)).toEqual([undefined]);
  expect(await after(60_000)).toMatchObject([{ status: 'True' }]);
});
