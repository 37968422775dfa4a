import { expect, test, vi } from 'vitest';
import type { Event, Pod, PodStatus } from '../api/generated/types/core-v1.ts';
import { resources } from '../api/types.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import { StatusUpdate_Kind } from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { StatusWriter } from './status-writer.ts';

const time = '2026-01-01T00:00:00Z';
const event = (name: string, more: object = {}) => ({
  ...{ apiVersion: 'v1', kind: 'Event', metadata: { name, namespace: 'default' } },
  involvedObject: { kind: 'Pod', namespace: 'default', name },
  ...{ reason: 'Started', message: `started ${name}`, type: 'Normal', source: { component: 'kubelet' } },
  ...{ firstTimestamp: time, lastTimestamp: time, count: 1, ...more },
});

test('creates the events of a batch in one call, rejects only the invalid ones, and updates the count of a repeated event', async () => {
  const { client } = await createTestApi();
  const createEvents = vi.spyOn(client, 'createEvents' as never);
  const writer = new StatusWriter({
    ...{ client, nodeName: 'node', clock: systemClock, logger: silentLogger, signal: new AbortController().signal },
  } as never);
  const write = (events: readonly unknown[]) => {
    const updates = events.map((one) => ({ kind: StatusUpdate_Kind.EVENT, object: Buffer.from(JSON.stringify(one)) }));
    return writer.write({ updates } as never);
  };
  const elsewhere = { involvedObject: { kind: 'Pod', namespace: 'other', name: 'x' } };
  const batch = [event('a'), event('b'), event('c', elsewhere), event('d', { message: 5 }), 7, event('e')];
  expect((await write(batch)).map(({ index }) => index)).toEqual([2, 3, 4]);
  expect(createEvents).toHaveBeenCalledOnce();
  expect(await write([event('a'), event('b'), event('e', { count: 2 })])).toEqual([]);
  const { items } = await client.list<Event>(resources.events, { namespace: 'default' });
  expect(items).toMatchObject([event('a'), event('b'), event('e', { count: 2 })]);
});

test.each([
  ['Succeeded', 'regular', 'Succeeded'],
  ['Failed', 'regular', 'Failed'],
  ['Failed', 'mirror', 'Running'],
])('a Running report leaves a %s %s pod %s', async (phase, kind, expected) => {
  const { client } = await createTestApi();
  const key = { namespace: 'default', name: 'job' };
  const metadata = { ...key, annotations: kind === 'mirror' ? { 'kubernetes.io/config.mirror': 'hash' } : {} };
  const spec = { nodeName: 'node', automountServiceAccountToken: false, containers: [{ name: 'c', image: 'c' }] };
  const pod = await client.create<Pod>(resources.pods, { apiVersion: 'v1', kind: 'Pod', metadata, spec });
  const source = { pod: () => undefined, podsRevision: 0 };
  const writer = new StatusWriter({
    ...{ client, source, nodeName: 'node', clock: systemClock, logger: silentLogger },
    signal: new AbortController().signal,
  } as never);
  const report = async (status: PodStatus) => {
    const object = Buffer.from(JSON.stringify(status));
    const update = { kind: StatusUpdate_Kind.POD_STATUS, ...key, uid: pod.metadata?.uid, object };
    expect(await writer.write({ updates: [update] } as never)).toEqual([]);
    return (await client.get<Pod>(resources.pods, key)).status;
  };
  await report({ phase, message: 'ended' } as PodStatus);
  expect(await report({ phase: 'Running' })).toMatchObject({ phase: expected });
  expect(await report({ phase, message: 'cleaned up' } as PodStatus)).toMatchObject({ phase, message: 'cleaned up' });
});
