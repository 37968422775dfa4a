import { expect, it, onTestFinished } from 'vitest';
import type { ClusterTrustBundle } from '../../api/generated/types/certificates-v1.ts';
import { ApiError } from '../../api/status.ts';
import { harness, ManualClock } from '../testing/harness.ts';
import { clusterTrustBundles, servingTrustBundleController } from './controller.ts';
import { servingSigner } from './plan.ts';

/** The name ends with the first 24 hexadecimal digits of the SHA-256 of "abc". */
const name = 'kubernetes.io:kube-apiserver-serving:ba7816bf8f01cfea414140de';

async function start() {
  const clock = new ManualClock(0);
  const { client, context, stop } = harness(clock);
  onTestFinished(stop);
  const ca = { caPem: 'abc' };
  client.seed(clusterTrustBundles, { metadata: { name: 'other' }, spec: { trustBundle: 'unrelated' } });
  void servingTrustBundleController(context, ca).run();
  const contents = async (afterMs = 0) => {
    clock.advance(afterMs);
    await client.idle();
    return client.all<ClusterTrustBundle>(clusterTrustBundles).map(({ spec }) => spec.trustBundle);
  };
  expect(await contents()).toEqual(['unrelated', 'abc']);
  return { client, ca, contents };
}

it('restores the bundle after an edit and after a deletion', async () => {
  const { client, contents } = await start();
  expect(client.find<ClusterTrustBundle>(clusterTrustBundles, { name })?.spec.signerName).toBe(servingSigner);
  await client.patch(clusterTrustBundles, { name }, 'merge', { spec: { trustBundle: 'edited' } });
  expect(await contents()).toEqual(['unrelated', 'abc']);
  await client.delete(clusterTrustBundles, { name });
  expect(await contents()).toEqual(['unrelated', 'abc']);
});

it('publishes a new CA, and keeps the old bundle until the new one is accepted', async () => {
  const { client, ca, contents } = await start();
  client.intercept = ({ verb }) => {
    if (verb === 'create') throw new ApiError('ServiceUnavailable', 'not all masters are upgraded');
    return undefined;
  };
  ca.caPem = 'next';
  expect(await contents(2_000)).toEqual(['unrelated', 'abc']);
  client.intercept = undefined;
  expect(await contents(60_000)).toEqual(['unrelated', 'next']);
});
