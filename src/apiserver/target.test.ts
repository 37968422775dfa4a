import { expect, test } from 'vitest';
import { resources } from '../api/types.ts';
import { createTestApi } from './testing/test-api.ts';

const rbac = (resource: string) => ({ group: 'rbac.authorization.k8s.io', version: 'v1', resource });

test('a role with resourceNames allows a list only if its field selector requires one of those names', async () => {
  const { client, clientFor } = await createTestApi();
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  const rules = [{ verbs: ['list'], apiGroups: [''], resources: ['secrets'], resourceNames: ['mine'] }];
  await client.create(rbac('clusterroles'), {
    apiVersion,
    kind: 'ClusterRole',
    metadata: { name: 'r' },
    rules,
  } as never);
  const binding = {
    apiVersion,
    kind: 'ClusterRoleBinding',
    metadata: { name: 'b' },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'r' },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name: 'ann' }],
  };
  await client.create(rbac('clusterrolebindings'), binding as never);
  const ann = clientFor({ name: 'ann', groups: ['system:authenticated'] });
  const list = (fieldSelector?: string) => ann.list(resources.secrets, { namespace: 'default', fieldSelector });
  expect((await list('metadata.name=mine')).items).toEqual([]);
  for (const selector of ['metadata.name=yours', 'metadata.name!=mine', 'metadata.name', undefined]) {
    await expect(list(selector), selector ?? 'none').rejects.toThrow('cannot list resource "secrets"');
  }
});
