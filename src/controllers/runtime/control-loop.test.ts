import { expect, it } from 'vitest';
import type { ConfigMap, Namespace } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { ManualClock } from '../../lib/clock.ts';
import { harness } from '../testing/harness.ts';
import { ControlLoop } from './control-loop.ts';

it('pauses for restMs between two reconciles of an object, and then sees its latest state', async () => {
  const clock = new ManualClock();
  const { client, context, stop } = harness(clock);
  const loop = new ControlLoop<ConfigMap>(context, { resource: resources.configMaps, kind: 'ConfigMap' });
  const seen: (string | undefined)[] = [];
  const note = async ({ data }: ConfigMap) => {
    seen.push(data?.step);
    return undefined;
  };
  void loop.runs(1, note, { restMs: ({ data }) => (data?.step === 'urgent' ? 0 : 100) }).run();
  const key = { namespace: 'default', name: 'a' };
  await client.create<ConfigMap>(resources.configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata: key });
  await client.idle();
  const write = async (step: string) => {
    await client.patch(resources.configMaps, key, 'merge', { data: { step } });
    await client.idle();
  };
  await write('1');
  await write('2');
  expect(seen).toEqual([undefined]);
  clock.advance(100);
  await client.idle();
  expect(seen).toEqual([undefined, '2']);
  await write('3');
  await write('urgent');
  expect(seen).toEqual([undefined, '2', 'urgent']);
  stop();
});

it('writes a status only once when an older server drops some of its fields', async () => {
  const { client, context, stop } = harness();
  const update: typeof client.update = (resource, object, subresource) => {
    const { phase } = (object as Namespace).status ?? {};
    return client.update(resource, { ...object, status: { phase } }, subresource);
  };
  const older = Object.assign(Object.create(client), { update });
  const loop = new ControlLoop<Namespace>(
    { ...context, client: older },
    { resource: resources.namespaces, kind: 'Namespace' },
  );
  let type = 'A';
  let passes = 0;
  const write = async (namespace: Namespace) => {
    passes++;
    const condition = { type, status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' };
    await loop.writeStatus(namespace, { phase: 'Active', conditions: [condition] });
    return undefined;
  };
  void loop.runs(1, write).run();
  const metadata = { name: 'a' };
  await client.create<Namespace>(resources.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata });
  const touch = async (step: string) => {
    await client.patch(resources.namespaces, metadata, 'merge', { metadata: { annotations: { step } } });
    await client.idle();
  };
  const writes = () => client.calls.filter(({ subresource }) => subresource === 'status').length;
  for (const step of ['1', '2']) await touch(step);
  expect(writes()).toBe(1);
  type = 'B';
  for (const step of ['3', '4']) await touch(step);
  expect(writes()).toBe(2);
  expect(passes).toBeGreaterThanOrEqual(4);
  stop();
});
