import { afterEach, expect, test } from 'vitest';
import type { Event } from '../../api/generated/types/core-v1.ts';
import { type LogPipeline, logPipelines } from '../../api/log-pipelines/types.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import { createTestApi } from '../../apiserver/testing/test-api.ts';
import { Informer } from '../../client/informer.ts';
import type { ApiClient } from '../../client/types.ts';
import { systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import type { LogRecord } from '../../log-agent/index.ts';
import { sendEvents } from './events.ts';

const waitMs = 15_000;
const pipeline = {
  apiVersion: 'logs.trimast.io/v1',
  kind: 'LogPipeline',
  metadata: { name: 'all', namespace: 'kube-system' },
  spec: { sources: ['events'], output: { type: 'forward', servers: ['logs.example:24224'] } },
} as LogPipeline & TypedObject;

const happen = (client: ApiClient, name: string, at = new Date()) =>
  client.create<Event & TypedObject>(resources.events, {
    apiVersion: 'v1',
    kind: 'Event',
    metadata: { name, namespace: 'default' },
    involvedObject: { kind: 'Pod', namespace: 'default', name: 'web' },
    ...{ type: 'Warning', reason: 'BackOff', message: name, lastTimestamp: at.toISOString() },
  });

let leading = new AbortController();
afterEach(() => leading.abort());

test("only Events from after a pipeline's creation are sent, and a new leader resumes where the last one stopped", async () => {
  const { client } = await createTestApi({ policy: true });
  const taken: LogRecord[] = [];
  let isAway = true;
  const lead = (): void => {
    leading.abort();
    leading = new AbortController();
    const handOver = async (_: string, records: readonly LogRecord[]) => {
      if (isAway) throw new Error('no node is ready');
      taken.push(...records);
    };
    sendEvents({ client, signal: leading.signal }, { handOver, clock: systemClock, logger: silentLogger });
  };
  const texts = () => taken.map(({ text }) => text);
  await happen(client, 'before-the-pipeline');
  await client.create<LogPipeline & TypedObject>(logPipelines, pipeline);
  // The reporter's clock is behind, and the leader learns of the pipeline only after the Event.
  const first = await happen(client, 'first', new Date(Date.now() - 60_000));
  lead();
  isAway = false;
  await expect.poll(texts, { timeout: waitMs }).toEqual(['first']);
  expect(taken[0]).toMatchObject({
    source: { kind: 'event', namespace: 'default', pod: 'web' },
    fields: { level: 'warning', reason: 'BackOff', object: 'Pod default/web' },
  });
  await expect
    .poll(
      () => client.get({ group: 'coordination.k8s.io', version: 'v1', resource: 'leases' }, noteKey).catch(() => 0),
      { timeout: waitMs },
    )
    .toMatchObject({ metadata: { annotations: { 'logs.trimast.io/sent-up-to': first.metadata!.resourceVersion } } });
  leading.abort();
  await happen(client, 'between-leaders');
  lead();
  await expect.poll(texts, { timeout: waitMs }).toEqual(['first', 'between-leaders']);
}, 60_000);

test('on overflow, new Events displace only queued ones, not the batch being sent', async () => {
  const { client } = await createTestApi({ policy: true });
  const batches: string[][] = [];
  const arrived = Promise.withResolvers<void>();
  const handOver = async (_: string, records: readonly LogRecord[]) => {
    batches.push(records.map(({ text }) => text));
    await arrived.promise;
  };
  leading = new AbortController();
  await client.create<LogPipeline & TypedObject>(logPipelines, pipeline);
  sendEvents({ client, signal: leading.signal }, { handOver, clock: systemClock, logger: silentLogger, maxWaiting: 2 });
  const informer = new Informer<Event & TypedObject>({ client, resource: resources.events, logger: silentLogger });
  void informer.run(leading.signal);
  await happen(client, 'first');
  await expect.poll(() => batches, { timeout: waitMs }).toEqual([['first']]);
  for (const name of ['second', 'third', 'fourth']) await happen(client, name);
  // The sender's informer receives the Events at the same time as this one.
  await expect.poll(() => informer.get('default/fourth'), { timeout: waitMs }).toBeDefined();
  arrived.resolve();
  await expect.poll(() => batches, { timeout: waitMs }).toEqual([['first'], ['third', 'fourth']]);
}, 60_000);

const noteKey = { namespace: 'kube-system', name: 'trimast-log-events' };
