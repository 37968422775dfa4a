import { expect, it } from 'vitest';
import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import { withoutManagedFields } from '../api/meta/without-managed-fields.ts';
import { decodeStored, encodeForStorage } from '../api/storage-codec.ts';
import { resources } from '../api/types.ts';
import { HeldObjects } from './held-objects.ts';
import { objectKey } from './keys.ts';
import { createTestApi, pod } from './testing/test-api.ts';

const zone = 'topology.kubernetes.io/zone';
const key = { namespace: 'default', name: 'a' };

it('returns an object only for the matching kind and revision', () => {
  const held = new HeldObjects();
  const object = { metadata: { resourceVersion: '7' } };
  held.add('pods', () => object);
  expect(held.at(resources.pods, key, 7)).toBe(object);
  expect(held.at(resources.pods, key, 8)).toBeUndefined();
  expect(held.at(resources.nodes, key, 7)).toBeUndefined();
  expect(held.at({ group: 'example.com', resource: 'pods' }, key, 7)).toBeUndefined();
});

it.each(['current', 'behind'])(
  'a binding keeps the latest pod and node data when the cached copies are %s',
  async (state) => {
    const { api, client, store } = await createTestApi();
    const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n', labels: { [zone]: 'old' } } };
    const first = {
      node: await client.create<Node>(resources.nodes, node),
      pod: await client.create(resources.pods, pod('a')),
    };
    const second = {
      node: await client.patch<Node>(resources.nodes, { name: 'n' }, 'merge', {
        metadata: { labels: { [zone]: 'new' } },
      }),
      pod: await client.patch<Pod>(resources.pods, key, 'merge', {
        metadata: { labels: { app: 'web' }, annotations: { note: 'grün' } },
      }),
    };
    const held = state === 'current' ? second : first;
    api.held.add('nodes', () => withoutManagedFields(held.node));
    api.held.add('pods', () => withoutManagedFields(held.pod));
    await client.bind(key, 'n');

    const { value, modRevision } = store.get(objectKey(resources.pods, 'default', 'a'))!;
    const stored = decodeStored(value, modRevision);
    expect(stored.metadata?.labels).toEqual({ app: 'web', [zone]: 'new' });
    expect(stored.metadata?.managedFields).toEqual(second.pod.metadata!.managedFields);
    expect(stored.spec).toEqual({ ...second.pod.spec, nodeName: 'n' });
    expect(Buffer.from(value).toString()).toBe(Buffer.from(encodeForStorage(stored)).toString());
    expect(await client.get(resources.pods, key)).toEqual(stored);
  },
);

it.each(['current', 'behind'])(
  "a watch reports the last state of a deleted object when the caller's cached copy is %s",
  async (state) => {
    const { client } = await createTestApi();
    const first = await client.create<Pod>(resources.pods, pod('a'));
    const second = await client.patch<Pod>(resources.pods, key, 'merge', { metadata: { labels: { app: 'web' } } });
    await client.delete(resources.pods, key);
    const had = structuredClone(state === 'current' ? second : first);
    const cached = (asked: string) => (asked === 'default/a' ? had : undefined);
    const { resourceVersion } = second.metadata!;
    const watch = client.watch<Pod>(resources.pods, { resourceVersion, cached })[Symbol.asyncIterator]();
    const { type, object } = (await watch.next()).value;
    await watch.return?.();

    expect(type).toBe('DELETED');
    expect(object).toEqual({
      ...second,
      metadata: { ...second.metadata, resourceVersion: String(Number(resourceVersion) + 1) },
    });
    expect(object.spec === had.spec).toBe(state === 'current');
  },
);
