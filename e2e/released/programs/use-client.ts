/** Uses the `trimast/client` of a checkout as a user's program would, and prints the result of each step. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfigMap } from '../../../src/api/generated/types/core-v1.ts';
import type * as Client from '../../../src/client/package/index.mjs';
import { waitFor } from '../../support/cluster.ts';
import { isSince } from '../releases.ts';

const [root, commit, namespace] = process.argv.slice(2) as [string, string, string];
const client = (await import(createRequire(join(root, 'package.json')).resolve('trimast/client'))) as typeof Client;
const { ApiError, connect, kinds } = client;
const { configMaps } = kinds;
// 21eb6bf refused some calls of the release before it. They work again, so their refusal is not recorded.
const isLenient = commit !== '21eb6bf';

async function step(title: string, run: () => unknown): Promise<void> {
  let result: unknown;
  try {
    result = { returns: (await run()) ?? null };
  } catch (error) {
    if (!(error instanceof ApiError)) throw new Error(`the step "${title}" failed`, { cause: error });
    result = { throws: { reason: error.reason, code: error.code, message: error.message, status: error.toStatus() } };
  }
  console.log(JSON.stringify([title, result]));
}

const key = (name: string) => ({ namespace, name });
const mine = { namespace, labelSelector: 'app=shop' };
const configMap = (name: string, data: Record<string, string> = { color: 'red' }): ConfigMap => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { ...key(name), labels: { app: 'shop' } },
  data,
});
const names = (objects: readonly ConfigMap[]) => objects.map(({ metadata }) => metadata?.name).sort();

await step('exports', () => Object.fromEntries(Object.entries(client).map(([name, value]) => [name, typeof value])));
await step('kinds', () =>
  Object.fromEntries(Object.entries(kinds).map(([name, k]) => [name, `${k.group}/${k.version}/${k.resource}`])),
);
const cluster = await connect({ program: 'shop' });
await step('connect', () => ({ namespace: cluster.namespace, masters: Array.isArray(cluster.masters) }));
await step('create', () => cluster.create(configMaps, configMap('a')));
await step('create a duplicate', () => cluster.create(configMaps, configMap('a')));
await step('create without a kind', async () => (await cluster.create(configMaps, { metadata: key('bare') })).kind);
await step('createMany', async () => {
  const results = await cluster.createMany(configMaps, [configMap('b'), configMap('a'), configMap('c')]);
  return results.map((one) => (one.status === 'fulfilled' ? one : { status: one.status, reason: one.reason.reason }));
});
await step('get', () => cluster.get(configMaps, key('a')));
await step('get a missing object', () => cluster.get(configMaps, key('missing')));
await step('list by field', () => cluster.list(configMaps, { namespace, fieldSelector: 'metadata.name=a' }));
await step('list in pages', async () => {
  const first = await cluster.list(configMaps, { ...mine, limit: 2 });
  const second = await cluster.list(configMaps, { ...mine, limit: 2, continue: first.continue });
  return [names(first.items), names(second.items)];
});
if (isLenient) {
  const list = async (query: object) => names((await cluster.list(configMaps, query)).items);
  await step('list with a string as the limit', () => list({ ...mine, limit: '1' }));
  await step('list with a key as the options', () => list({ ...mine, name: 'a' }));
}
const [listed] = (await cluster.list(configMaps, mine)).items as [ConfigMap];
await step('update a listed item', () => cluster.update(configMaps, { ...listed, data: { color: 'green' } }));
await step('update a stale object', () => cluster.update(configMaps, listed));
for (const [type, patch] of [
  ['merge', { data: { size: 'large' } }],
  ['strategic', { data: { color: null } }],
  ['json', [{ op: 'replace', path: '/data/size', value: 'small' }]],
] as const)
  await step(`patch: ${type}`, async () => (await cluster.patch(configMaps, key('a'), type, patch)).data);
await step('patch: apply', () =>
  cluster.patch(configMaps, key('d'), 'apply', configMap('d'), undefined, { fieldManager: 'till' }),
);
await step('watch', async () => {
  const { resourceVersion } = await cluster.list(configMaps, mine);
  await cluster.create(configMaps, configMap('e'));
  await cluster.patch(configMaps, key('e'), 'merge', { data: { color: 'blue' } });
  await cluster.delete(configMaps, key('e'));
  const events: unknown[] = [];
  for await (const { type, object } of cluster.watch(configMaps, { ...mine, resourceVersion })) {
    if (type !== 'BOOKMARK') events.push({ type, kind: object.kind, data: (object as ConfigMap).data });
    if (type === 'DELETED') break;
  }
  return events;
});
await step('informer', async () => {
  const calls: string[] = [];
  const informer = await cluster.informer(configMaps, {
    ...mine,
    onAdd: (object) => calls.push(`add ${object.kind} ${object.metadata?.name}`),
    onUpdate: (object, old) => calls.push(`update ${old.data?.color} to ${object.data?.color}`),
    onDelete: (last) => calls.push(`delete ${last.metadata?.name}`),
  });
  const first = { list: names(informer.list()), byNamespace: names(informer.byNamespace(namespace)) };
  const data = informer.get(`${namespace}/b`)?.data;
  await cluster.patch(configMaps, key('b'), 'merge', { data: { color: 'blue' } });
  await cluster.delete(configMaps, key('b'));
  await waitFor('the deletion to reach the informer', async () => calls.includes('delete b'));
  informer.stop();
  return { ...first, data, calls };
});
if (isLenient)
  await step('informer that starts before its CRD', async () => {
    const group = `${namespace}.example.com`;
    const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }];
    const spec = { group, scope: 'Cluster', names: { plural: 'lamps', kind: 'Lamp' }, versions };
    const [informer] = await Promise.all([
      cluster.informer({ group, version: 'v1', resource: 'lamps' }),
      // The delay lets the first list fail. A slower informer gives the same result.
      sleep(300).then(() =>
        cluster.create(kinds.customResourceDefinitions, { metadata: { name: `lamps.${group}` }, spec }),
      ),
    ]);
    return informer.list();
  });
if (isSince(commit, '21eb6bf'))
  await step('delete as a dry run', async () => {
    await cluster.delete(configMaps, key('c'), { dryRun: ['All'] });
    return (await cluster.get(configMaps, key('c'))).data;
  });
await step('delete', () => cluster.delete(configMaps, key('c')));
await step('delete a missing object', () => cluster.delete(configMaps, key('c')));
cluster.close();
