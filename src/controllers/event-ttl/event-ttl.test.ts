import { afterEach, expect, it } from 'vitest';
import type { Event } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { ManualClock } from '../../lib/clock.ts';
import { timestamp } from '../shared/time.ts';
import { type Harness, harness } from '../testing/harness.ts';
import { eventTtlController } from './controller.ts';

let h: Harness | undefined;
afterEach(() => h?.stop());

it('keeps the newest events when there are too many', async () => {
  const clock = new ManualClock(10 * 3_600_000);
  h = harness(clock);
  const { client, context } = h;
  for (const [index, name] of ['b', 'd', 'a', 'c'].entries()) {
    const metadata = { name, namespace: 'default', creationTimestamp: timestamp(clock.nowMs() - index * 60_000) };
    client.seed(resources.events, { apiVersion: 'v1', kind: 'Event', metadata, involvedObject: {} } as Event);
  }
  void eventTtlController(context, 2).run();
  await client.idle();
  clock.advance(60_000);
  await client.until(() => client.all(resources.events).length === 2);
  await client.idle();
  expect(client.all(resources.events).map(({ metadata }) => metadata?.name)).toEqual(['b', 'd']);
});

it('deletes events an hour after they last happened, and no others', async () => {
  const clock = new ManualClock(10 * 3_600_000);
  h = harness(clock);
  const { client, context } = h;
  const event = (name: string, createdMs: number, lastMs: number): Event => ({
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name, namespace: 'default', creationTimestamp: timestamp(createdMs) },
    involvedObject: {},
    lastTimestamp: timestamp(lastMs),
  });
  const hourAgo = clock.nowMs() - 3_600_000;
  client.seed(resources.events, event('old', hourAgo - 5_000, hourAgo - 1_000));
  client.seed(resources.events, event('old-but-repeated', hourAgo - 5_000, hourAgo + 120_000));
  client.seed(resources.events, event('new', hourAgo + 120_000, hourAgo + 120_000));
  void eventTtlController(context).run();
  await client.idle();
  expect(client.calls).toEqual([]);
  clock.advance(60_000);
  await client.until(() => client.all(resources.events).length === 2);
  await client.idle();
  expect(client.all(resources.events).map(({ metadata }) => metadata?.name)).toEqual(['old-but-repeated', 'new']);
});

it('keeps an event that has happened again since an earlier sweep', async () => {
  const clock = new ManualClock(10 * 3_600_000);
  h = harness(clock);
  const { client, context } = h;
  const creationTimestamp = timestamp(clock.nowMs() - 3_500_000);
  for (const name of ['once', 'again']) {
    const metadata = { name, namespace: 'default', creationTimestamp };
    client.seed(resources.events, { apiVersion: 'v1', kind: 'Event', metadata, involvedObject: {} } as Event);
  }
  void eventTtlController(context).run();
  await client.idle();
  clock.advance(60_000);
  await client.idle();
  const patch = { lastTimestamp: timestamp(clock.nowMs()) };
  await client.patch(resources.events, { namespace: 'default', name: 'again' }, 'merge', patch);
  clock.advance(60_000);
  await client.until(() => client.all(resources.events).length === 1);
  expect(client.all(resources.events)[0]?.metadata?.name).toBe('again');
});
