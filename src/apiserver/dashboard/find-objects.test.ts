import { expect, test } from 'vitest';
import { resources } from '../../api/types.ts';
import { admin, configMap, createTestApi, namespace, pod } from '../testing/test-api.ts';
import type { UserInfo } from '../types.ts';
import { findObjects } from './find-objects.ts';

test('finds objects by part of their name, only in kinds and namespaces that the user may list', async () => {
  const { api, store, client } = await createTestApi({ policy: true });
  await client.create(resources.namespaces, namespace('web-shop'));
  await client.create(resources.configMaps, configMap('my-web'));
  await client.create(resources.configMaps, { ...configMap('web'), metadata: { name: 'web', namespace: 'web-shop' } });
  for (let index = 0; index < 25; index++) await client.create(resources.pods, pod(`web-${index}`));
  const find = (user: UserInfo, text: string) => findObjects({ api, store }, { user }, text);
  const { objects, complete } = await find(admin, ' WEB ');
  expect(complete).toBe(false);
  expect(objects.slice(0, 2)).toEqual([
    { kind: 'configmaps', namespace: 'web-shop', name: 'web' },
    { kind: 'namespaces', namespace: '', name: 'web-shop' },
  ]);
  expect(objects.filter(({ kind }) => kind === 'pods')).toHaveLength(20);
  expect(objects.at(-1)).toEqual({ kind: 'configmaps', namespace: 'default', name: 'my-web' });
  expect(await find(admin, '')).toEqual({ objects: [], complete: true });
  const visitor = { name: 'visitor', groups: [] };
  expect((await find(visitor, 'web')).objects).toEqual([]);
  const rbac = { apiVersion: 'rbac.authorization.k8s.io/v1', metadata: { name: 'visitor', namespace: 'web-shop' } };
  const resource = { group: 'rbac.authorization.k8s.io', version: 'v1' };
  const rules = [{ apiGroups: [''], resources: ['configmaps'], verbs: ['list'] }];
  await client.create({ ...resource, resource: 'roles' }, { ...rbac, kind: 'Role', rules });
  const binding = {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'visitor' },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'visitor' }],
  };
  await client.create({ ...resource, resource: 'rolebindings' }, { ...rbac, kind: 'RoleBinding', ...binding });
  await expect
    .poll(async () => (await find(visitor, 'web')).objects)
    .toEqual([{ kind: 'configmaps', namespace: 'web-shop', name: 'web' }]);
});
