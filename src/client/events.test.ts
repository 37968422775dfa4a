import { describe, expect, it } from 'vitest';
import type { Event } from '../api/generated/types/core-v1.ts';
import { ApiError } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { ManualClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { EventRecorder } from './events.ts';
import { FakeApiClient } from './testing/fake-api-client.ts';

const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'p', namespace: 'n', uid: 'u', resourceVersion: '5' } };
const recorderOf = (client: FakeApiClient) =>
  new EventRecorder({ client, component: 'test', logger: silentLogger, delayMs: 0 });

describe('EventRecorder', () => {
  it('merges repeats into one event with a count, even while the first is being written', async () => {
    const client = new FakeApiClient();
    const recorder = recorderOf(client);
    for (let i = 0; i < 3; i++) recorder.record(pod, 'Normal', 'Pulled', 'image is there');
    await client.idle();
    recorder.record(pod, 'Normal', 'Pulled', 'image is there');
    recorder.record(pod, 'Warning', 'Failed', 'other');
    await client.idle();
    const events = client.all<Event>(resources.events, 'n');
    expect(events.map((event) => [event.reason, event.count, event.type])).toEqual([
      ['Pulled', 4, 'Normal'],
      ['Failed', 1, 'Warning'],
    ]);
    expect(events[0]?.involvedObject).toMatchObject({ kind: 'Pod', name: 'p', namespace: 'n', uid: 'u' });
  });

  it('combines the events after the first 50 that differ only in their message, and keeps the last message', async () => {
    const client = new FakeApiClient();
    const recorder = recorderOf(client);
    for (let i = 0; i < 1_000; i++) recorder.record(pod, 'Normal', 'Created', `pod ${i}`);
    await client.idle();
    const events = client.all<Event>(resources.events, 'n');
    expect(events.map(({ message }) => message).slice(0, 50)).toEqual(Array.from({ length: 50 }, (_, i) => `pod ${i}`));
    expect(events.slice(50)).toMatchObject([{ count: 950, message: '(combined from similar events): pod 999' }]);
    recorder.record({ ...pod, metadata: { ...pod.metadata, uid: 'another' } }, 'Normal', 'Created', 'pod 0');
    await client.idle();
    expect(client.all<Event>(resources.events, 'n')).toHaveLength(52);
  });

  it('delays the normal events of 10,000 pods until the burst is over, but writes a warning at once', async () => {
    const clock = new ManualClock();
    const client = new FakeApiClient();
    const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
    for (let i = 0; i < 10_000; i++)
      recorder.record({ ...pod, metadata: { ...pod.metadata, name: `p${i}` } }, 'Normal', 'Scheduled', 'to a node');
    recorder.record(pod, 'Warning', 'Failed', 'other');
    await client.idle();
    expect(client.all<Event>(resources.events, 'n')).toMatchObject([{ type: 'Warning' }]);
    await clock.advance(500);
    await expect.poll(() => client.all(resources.events, 'n').length, { timeout: 20_000 }).toBe(10_001);
  });

  it('delays a normal event by 500 ms, and counts its repeats in one event', async () => {
    const clock = new ManualClock();
    const client = new FakeApiClient();
    const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
    recorder.record(pod, 'Normal', 'Scheduled', 'to a node');
    recorder.record(pod, 'Normal', 'Scheduled', 'to a node');
    await client.idle();
    expect(client.all(resources.events)).toEqual([]);
    clock.advance(500);
    await client.idle();
    expect(client.all<Event>(resources.events).map(({ count }) => count)).toEqual([2]);
  });

  it('writes delayed events after a maximum delay, even while more keep arriving', async () => {
    const clock = new ManualClock();
    const client = new FakeApiClient();
    const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
    for (let i = 0; i < 149; i++) {
      recorder.record({ ...pod, metadata: { ...pod.metadata, uid: `${i}` } }, 'Normal', 'Scheduled', 'to a node');
      clock.advance(100);
    }
    await client.idle();
    expect(client.all(resources.events)).toEqual([]);
    clock.advance(100);
    await client.idle();
    expect(client.all(resources.events)).toHaveLength(149);
  });

  it('names events so that they sort in the order of occurrence, not of writing', async () => {
    const clock = new ManualClock();
    const client = new FakeApiClient();
    const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
    recorder.record(pod, 'Normal', 'Scheduled', 'to a node');
    clock.advance(100);
    recorder.record(pod, 'Warning', 'Failed', 'no such image');
    await client.idle();
    clock.advance(400);
    await client.idle();
    const events = client.all<Event>(resources.events).sort((a, b) => (a.metadata!.name! < b.metadata!.name! ? -1 : 1));
    expect(events.map(({ reason }) => reason)).toEqual(['Scheduled', 'Failed']);
  });

  it('creates a new event when the old one has expired', async () => {
    const client = new FakeApiClient();
    const recorder = recorderOf(client);
    recorder.record(pod, 'Normal', 'A', 'b');
    await client.idle();
    client.remove(resources.events, { namespace: 'n', name: client.all(resources.events)[0]!.metadata!.name! });
    recorder.record(pod, 'Normal', 'A', 'b');
    await client.idle();
    expect(client.all<Event>(resources.events).map((event) => event.count)).toEqual([1]);
  });

  it('does not fail its caller when the server refuses', async () => {
    const client = new FakeApiClient();
    client.intercept = () => {
      throw new ApiError('Forbidden', 'no');
    };
    recorderOf(client).record(pod, 'Normal', 'A', 'b');
    await client.idle();
    expect(client.all(resources.events)).toEqual([]);
  });
});

it('rate-limits the writes of a constantly repeating event, and later writes its full count', async () => {
  const clock = new ManualClock();
  const client = new FakeApiClient();
  const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
  const repeat = async (afterMs: number) => {
    clock.advance(afterMs);
    recorder.record(pod, 'Warning', 'FailedCreate', 'exceeded quota');
    await client.idle(2);
  };
  for (let i = 0; i < 200; i++) await repeat(100);
  expect(client.calls.length).toBeLessThan(30);
  await repeat(60_000);
  expect(client.all<Event>(resources.events).map(({ count }) => count)).toEqual([201]);
});
