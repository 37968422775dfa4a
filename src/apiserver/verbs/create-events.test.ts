import { expect, it } from 'vitest';
import type { Event } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { EventRecorder } from '../../client/events.ts';
import { eventWith, type Occurrence } from '../../client/occurrence.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { objectKey } from '../keys.ts';
import { createLocalClient } from '../local-client.ts';
import { admin, createTestApi, namespace } from '../testing/test-api.ts';

const common: Event = {
  apiVersion: 'v1',
  kind: 'Event',
  metadata: { namespace: 'default' },
  involvedObject: {},
  reason: 'Scheduled',
  type: 'Normal',
  source: { component: 'test' },
};
const occurrence = (name: string, more: Partial<Occurrence> = {}): Occurrence => ({
  name,
  involvedObject: { kind: 'Pod', namespace: 'default', name, uid: undefined },
  message: `"${name}" → a node`,
  count: name.length,
  firstTimestamp: '2026-01-01T00:00:00Z',
  lastTimestamp: `2026-01-0${name.length}T00:00:00Z`,
  ...more,
});
const outcomes = (results: readonly PromiseSettledResult<unknown>[]) =>
  results.map((result) => (result.status === 'rejected' ? result.reason.reason : 'made'));

it('stores the same bytes as separate creates', async () => {
  const all = [
    occurrence('a', { message: '' }),
    occurrence('bb'),
    occurrence('ccc'),
    occurrence('d', { involvedObject: { kind: 'Node', name: 'n', resourceVersion: '' } }),
    occurrence('e', { involvedObject: { kind: 'Node', name: 'n' } }),
    occurrence('f', { count: 0 }),
  ];
  const start = () => createTestApi({ clock: new ManualClock(), newUid: () => 'the-same' });
  const [bulk, single] = [await start(), await start()];
  await bulk.client.createEvents!(common, all);
  for (const one of all) await single.client.create(resources.events, eventWith(common, one));
  const stored = ({ store }: typeof bulk) =>
    all.map(({ name }) => Buffer.from(store.get(objectKey(resources.events, 'default', name))!.value).toString());
  expect(stored(bulk)).toEqual(stored(single));
});

it('runs admission for each event if a plugin may treat the events differently', async () => {
  const seen: string[] = [];
  const judge = { name: 'Judge', handles: () => true, validate: ({ name }: { name: string }) => void seen.push(name) };
  const { client } = await createTestApi({ admission: [judge] });
  seen.length = 0;
  await client.createEvents!(common, [occurrence('a'), occurrence('b'), occurrence('c')]);
  expect(seen.sort()).toEqual(['a', 'b', 'c']);
});

it("reports each event's failure separately", async () => {
  const { api, client, proposer, clientFor } = await createTestApi();
  const create = async (all: Occurrence[], by = client) => outcomes(await by.createEvents!(common, all));
  const elsewhere = occurrence('x', { involvedObject: { namespace: 'other' } });
  expect(await create([occurrence('a'), elsewhere, occurrence('b/')])).toEqual(['made', 'Invalid', 'Invalid']);
  expect(await create([elsewhere, occurrence('b')])).toEqual(['Invalid', 'made']);
  expect(await create([occurrence('c'), occurrence('a')])).toEqual(['made', 'AlreadyExists']);
  const two = [occurrence('y'), occurrence('z')];
  expect(await create(two, clientFor({ name: 'nobody', groups: [] }))).toEqual(['Forbidden', 'Forbidden']);
  const old = createLocalClient(api, { user: admin, fenceTerm: 1 });
  proposer.setTerm(2);
  expect(await create(two, old)).toEqual(['Conflict', 'Conflict']);
  expect(api.count({ resource: resources.events })).toBe(3);
});

it("stores a recorder's events for several namespaces and reasons, including a concurrent repeat", async () => {
  const { client } = await createTestApi();
  await client.create(resources.namespaces, namespace('other'));
  const clock = new ManualClock();
  const recorder = new EventRecorder({ client, component: 'test', logger: silentLogger, clock });
  const record = (namespace: string, name: string, reason: string) =>
    recorder.record({ apiVersion: 'v1', kind: 'Pod', metadata: { namespace, name } }, 'Normal', reason, name);
  const expected: string[] = [];
  for (let i = 0; i < 600; i++) {
    const [namespace, reason] = [i % 2 ? 'default' : 'other', i % 7 ? 'Scheduled' : 'Preempted'];
    record(namespace, `p${i}`, reason);
    expected.push(`${namespace} p${i} ${reason} p${i} ${i === 1 ? 2 : 1}`);
  }
  const createEvents = client.createEvents!.bind(client);
  Object.assign(client, {
    createEvents(one: Event, all: Occurrence[]) {
      if (all.some(({ message }) => message === 'p1')) record('default', 'p1', 'Scheduled');
      return createEvents(one, all);
    },
  });
  await clock.advance(500);
  const told = async () =>
    (await client.list<Event>(resources.events)).items
      .map((one) => `${one.metadata!.namespace} ${one.involvedObject.name} ${one.reason} ${one.message} ${one.count}`)
      .sort();
  await expect.poll(told).toEqual(expected.sort());
});
