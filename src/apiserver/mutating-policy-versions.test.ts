import { expect, test } from 'vitest';
import { createLocalClient } from './local-client.ts';
import { decodeFresh } from './object-record.ts';
import { ResourceApi } from './resource-api.ts';
import { admin, createTestApi } from './testing/test-api.ts';

const group = 'admissionregistration.k8s.io';
const name = 'p';
const resourceOf = (version: string) => ({ group, version, resource: 'mutatingadmissionpolicies' });

async function apply(api: ResourceApi, version: string, fieldManager: string, more: object) {
  const resourceRules = [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['secrets'] }];
  const spec = {
    reinvocationPolicy: 'Never',
    matchConstraints: { resourceRules },
    mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{}' } }],
    ...more,
  };
  const patch = { apiVersion: `${group}/${version}`, kind: 'MutatingAdmissionPolicy', metadata: { name }, spec };
  const target = { resource: resourceOf(version), name };
  return decodeFresh(await api.patch({ user: admin }, target, { type: 'apply', patch }, { fieldManager }));
}

test('v1 and v1beta1 show the same policy', async () => {
  const { api, client } = await createTestApi({ mutatingAdmissionPolicies: true });
  await apply(api, 'v1', 'a', {});
  const [stable, beta] = [
    await client.get(resourceOf('v1'), { name }),
    await client.get(resourceOf('v1beta1'), { name }),
  ];
  expect(stable).toEqual({ ...beta, apiVersion: `${group}/v1` });
  expect(beta.apiVersion).toBe(`${group}/v1beta1`);
});

test.each([true, false])(
  'fields applied through v1beta1 keep their owner in v1 (v1beta1 served: %s)',
  async (isServed) => {
    const { api: before, store } = await createTestApi({ mutatingAdmissionPolicies: true });
    const matchConditions = [{ name: 'c', expression: 'true' }];
    await apply(before, 'v1beta1', 'a', { failurePolicy: 'Ignore', matchConditions });
    const api = new ResourceApi({ store, mutatingAdmissionPolicies: isServed });
    await expect(apply(api, 'v1', 'b', { failurePolicy: 'Fail' })).rejects.toThrow('.spec.failurePolicy');
    await apply(api, 'v1', 'a', { failurePolicy: 'Ignore' });
    const policy = await createLocalClient(api, { user: admin }).get(resourceOf('v1'), { name });
    expect(policy).toHaveProperty('spec.failurePolicy', 'Ignore');
    expect(policy).not.toHaveProperty('spec.matchConditions');
  },
);
