import { expect, test } from 'vitest';
import type { KubernetesObject } from '../../../api/types.ts';
import { createTestApi } from '../../testing/test-api.ts';

const admission = { group: 'admissionregistration.k8s.io', version: 'v1beta1' };
const policies = { ...admission, resource: 'mutatingadmissionpolicies' };
const bindings = { ...admission, resource: 'mutatingadmissionpolicybindings' };
const rbac = { group: 'rbac.authorization.k8s.io', version: 'v1' };

async function authorWith(...rules: { resources: string[]; verbs: string[]; resourceNames?: string[] }[]) {
  const { client, clientFor } = await createTestApi({ policy: true, mutatingAdmissionPolicies: true });
  const own = { apiGroups: ['admissionregistration.k8s.io'], resources: ['*'], verbs: ['*'] };
  await client.create({ ...rbac, resource: 'clusterroles' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: 'author' },
    rules: [own, ...rules.map((rule) => ({ apiGroups: [''], ...rule }))],
  } as KubernetesObject);
  await client.create({ ...rbac, resource: 'clusterrolebindings' }, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRoleBinding',
    metadata: { name: 'author' },
    roleRef: { apiGroup: rbac.group, kind: 'ClusterRole', name: 'author' },
    subjects: [{ apiGroup: rbac.group, kind: 'User', name: 'eve' }],
  } as KubernetesObject);
  return { admin: client, author: clientFor({ name: 'eve', groups: ['system:authenticated'] }) };
}

const mutation = { patchType: 'ApplyConfiguration', applyConfiguration: { expression: 'Object{data: params.data}' } };
const rule = { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['configmaps'] };
const meta = { apiVersion: 'admissionregistration.k8s.io/v1beta1', metadata: { name: 'p' } };
const policy: KubernetesObject = {
  ...meta,
  kind: 'MutatingAdmissionPolicy',
  spec: {
    matchConstraints: { resourceRules: [rule] },
    paramKind: { apiVersion: 'v1', kind: 'Secret' },
    mutations: [mutation],
    reinvocationPolicy: 'Never',
  },
};
const bindingTo = (paramRef: object): KubernetesObject => ({
  ...meta,
  kind: 'MutatingAdmissionPolicyBinding',
  spec: { policyName: 'p', paramRef: { parameterNotFoundAction: 'Allow', ...paramRef } },
});
const forbidden = (field: string, message: string) => ({
  reason: 'Invalid',
  details: { causes: [{ field, reason: 'FieldValueForbidden', message: expect.stringContaining(message) }] },
});

test('the author of a policy must be allowed to read every object of its paramKind', async () => {
  const { admin, author } = await authorWith({ resources: ['secrets'], verbs: ['get'], resourceNames: ['mine'] });
  const refusal =
    'user "eve" must have "get" permission on all objects of the referenced paramKind (kind=Secret, apiVersion=v1)';
  await expect(author.create(policies, policy)).rejects.toMatchObject(forbidden('spec.paramKind', refusal));
  // An update that keeps the paramKind needs no permission on it.
  const created = await admin.create<KubernetesObject>(policies, policy);
  await author.update(policies, { ...created, spec: { ...(created.spec as object), failurePolicy: 'Ignore' } });
});

test('the author of a binding must be allowed to read the parameters that it names', async () => {
  const { admin, author } = await authorWith({ resources: ['secrets'], verbs: ['get'], resourceNames: ['mine'] });
  await admin.create(policies, policy);
  const refusal = (verb: string) => `"${verb}" permission on the object referenced by paramRef`;
  await expect(author.create(bindings, bindingTo({ name: 'other' }))).rejects.toMatchObject(
    forbidden('spec.paramRef', refusal('get')),
  );
  await expect(author.create(bindings, bindingTo({ selector: {} }))).rejects.toMatchObject(
    forbidden('spec.paramRef', refusal('list')),
  );
  await author.create(bindings, bindingTo({ name: 'mine' }));
});
