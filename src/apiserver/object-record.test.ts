import { expect, test } from 'vitest';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { objectKey } from './keys.ts';
import { createLocalClient, findObject } from './local-client.ts';
import { decodeFresh, decodeShared, recordOf } from './object-record.ts';
import { createTestApi, nodeUser } from './testing/test-api.ts';

test('cached decoded objects match their stored bytes after a create, bind, update, status update, patch and graceful delete', async () => {
  const { store, api, client } = await createTestApi({ policy: true });
  const node = createLocalClient(api, { user: nodeUser('n1') });
  const key = { namespace: 'default', name: 'a' };
  const check = (resource: GroupVersionResource, { namespace, name } = key) => {
    const record = recordOf(store.get(objectKey(resource, namespace, name))!);
    const stored = decodeFresh(record);
    expect(decodeShared(record)).toStrictEqual(stored);
    const { managedFields: _, ...metadata } = stored.metadata!;
    expect(findObject(store, resource, { namespace, name })).toStrictEqual({ ...stored, metadata });
    return stored;
  };
  const write = async <T extends TypedObject>(written: Promise<T>, resource: GroupVersionResource) =>
    expect(await written).toStrictEqual(check(resource));

  await client.create(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' } });
  const container = { name: 'c', image: 'i', env: undefined, resources: { requests: { cpu: '0.5' } } };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: key, spec: { containers: [container], nodeName: undefined } };
  await write(client.create<TypedObject>(resources.pods, pod), resources.pods);
  await client.bind(key, 'n1');
  const bound = check(resources.pods);
  const status = { phase: 'Running', reason: undefined, conditions: [{ type: 'Ready', status: 'True' }] };
  await write(node.update(resources.pods, { ...bound, status } as TypedObject, 'status'), resources.pods);
  await write(client.patch(resources.pods, key, 'merge', { metadata: { labels: { a: 'b' } } }), resources.pods);
  await client.delete(resources.pods, key);
  expect(check(resources.pods).metadata?.deletionTimestamp).toBeDefined();

  const template = { metadata: { labels: { a: 'b' } }, spec: { containers: [container] } };
  const spec = { selector: { matchLabels: { a: 'b' } }, template };
  const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: key, spec };
  await write(client.create<TypedObject>(resources.deployments, deployment), resources.deployments);
  const scaled = { ...check(resources.deployments), spec: { ...spec, replicas: 3 } };
  await write(client.update(resources.deployments, scaled as TypedObject), resources.deployments);
  await client.create(resources.configMaps, { apiVersion: 'v1', kind: 'ConfigMap', metadata: key });
  check(resources.configMaps);
});
