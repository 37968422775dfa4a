import { expect, it, onTestFinished } from 'vitest';
import { resources } from '../../../api/types.ts';
import type { EventRecorder } from '../../../client/events.ts';
import { harness } from '../../testing/harness.ts';
import { volumeExpanderController } from './controller.ts';

it('records one ExternalExpanding event for each request for more space', async () => {
  const { client, context, stop } = harness();
  onTestFinished(stop);
  const metadata = { namespace: 'default', name: 'data' };
  const asking = (storage: string) => ({ spec: { resources: { requests: { storage } } } });
  const status = { phase: 'Bound', capacity: { storage: '1Gi' } };
  client.seed(resources.persistentVolumeClaims, { metadata, ...asking('1Gi'), status });
  const reasons: string[] = [];
  const recorder: Pick<EventRecorder, 'record'> = { record: (_object, _type, reason) => void reasons.push(reason) };
  await volumeExpanderController({ ...context, recorderFor: () => recorder as EventRecorder }).run();
  const after = async (patch: object, subresource?: string) => {
    await client.patch(resources.persistentVolumeClaims, metadata, 'merge', patch, subresource);
    await client.idle();
    return reasons.splice(0);
  };
  expect(await after({ metadata: { labels: { a: '1' } } })).toEqual([]);
  expect(await after(asking('2Gi'))).toEqual(['ExternalExpanding']);
  expect(await after({ metadata: { labels: { a: '2' } } })).toEqual([]);
  expect(await after({ status: { allocatedResources: { storage: '2Gi' } } }, 'status')).toEqual([]);
  expect(await after(asking('3Gi'))).toEqual(['ExternalExpanding']);
});
