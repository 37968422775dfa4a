import { beforeEach, expect, test } from 'vitest';
import type { Node } from '../../../api/generated/types/core-v1.ts';
import { builtInSchemas } from '../../../api/schema/schema.ts';
import { type KubernetesObject, resources } from '../../../api/types.ts';
import { createLocalClient } from '../../local-client.ts';
import { ResourceApi } from '../../resource-api.ts';
import { admin, configMap, createTestApi } from '../../testing/test-api.ts';
import { addedFieldsOf, pathsOf } from './added-fields.ts';
import { deactivateBindings, inactiveAnnotation } from './inactive-bindings.ts';
import { newValuesOf } from './new-values.ts';

const of = (group: string, resource: string) => ({ group, version: 'v1', resource });
const drivers = of('storage.k8s.io', 'csidrivers');
const policies = of('admissionregistration.k8s.io', 'mutatingadmissionpolicies');
const bindings = of('admissionregistration.k8s.io', 'mutatingadmissionpolicybindings');
const refusal = /cannot be stored until every master .* "trimast upgrade"/;
const metadata = { name: 'x' };
const expression = 'Object{data: {"by": "policy"}}';
const policy = {
  metadata,
  spec: {
    matchConstraints: {
      resourceRules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['configmaps'] }],
    },
    reinvocationPolicy: 'Never',
    mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
  },
};
let isFinished: boolean;
let isConfirmed: boolean;
const upgrade = { isFinished: () => isFinished, confirm: async () => isConfirmed };

beforeEach(() => {
  [isFinished, isConfirmed] = [false, false];
});

test('finds a field that Kubernetes 1.37 added inside nested lists of a Pod', () => {
  const schemas = builtInSchemas();
  const paths = pathsOf(schemas, schemas.definitionOfKind('v1', 'Pod')!, addedFieldsOf('1.37'));
  expect(paths.map((path) => path.join('.'))).toContain(
    'status.containerStatuses.*.allocatedResourcesStatus.*.resources.*.message',
  );
});

test.each([
  [of('resource.k8s.io', 'devicetaintrules'), { metadata, spec: { taint: { key: 'k', effect: 'NoSchedule' } } }],
  [drivers, { metadata, spec: { preventPodSchedulingIfMissing: true } }],
  [policies, policy],
])('%o: new API features are rejected until the cluster confirms the upgrade', async (resource, object) => {
  const { client } = await createTestApi({ upgrade });
  await expect(client.create<KubernetesObject>(resource, object)).rejects.toThrow(refusal);
  isConfirmed = true;
  await client.create<KubernetesObject>(resource, object);
});

test('a Service name that starts with a digit counts as a new feature, also in an Ingress', () => {
  expect(newValuesOf(resources.services, false)!({ metadata: { name: '1st' } })).toEqual(['the Service name "1st"']);
  expect(newValuesOf(resources.services, false)!({ metadata })).toEqual([]);
  const to = (name: string) => ({ service: { name } });
  const spec = {
    defaultBackend: to('1st'),
    rules: [{ http: { paths: [{ backend: to('2nd') }, { backend: to('b') }] } }],
  };
  expect(newValuesOf(of('networking.k8s.io', 'ingresses'), false)!({ spec })).toHaveLength(2);
});

test('during an upgrade, a new boolean field is dropped when false, and an update cannot set it to true', async () => {
  const { client } = await createTestApi({ upgrade });
  const driver = { metadata, spec: { preventPodSchedulingIfMissing: false } };
  const created = await client.create<KubernetesObject>(drivers, driver);
  expect(created.spec).not.toHaveProperty('preventPodSchedulingIfMissing');
  expect(await client.patch(drivers, metadata, 'merge', {})).toEqual(created);
  const patch = { spec: { preventPodSchedulingIfMissing: true } };
  await expect(client.patch(drivers, metadata, 'merge', patch)).rejects.toThrow(refusal);
});

test('during an upgrade, a status write succeeds but loses its new fields, and repeating it changes nothing', async () => {
  const { client } = await createTestApi({ upgrade });
  await client.create(resources.nodes, { metadata });
  const status = { nodeInfo: { osImage: 'os', runningInUserNamespace: true } };
  const write = () => client.patch<Node>(resources.nodes, metadata, 'merge', { status }, 'status');
  const first = await write();
  expect(first.status?.nodeInfo?.osImage).toBe('os');
  expect(JSON.stringify(first)).not.toContain('runningInUserNamespace');
  expect(await write()).toEqual(first);
  isFinished = true;
  expect((await write()).status?.nodeInfo?.runningInUserNamespace).toBe(true);
});

test('mutating policies that were disabled before the upgrade stay inactive until their annotation is removed', async () => {
  const { client: switchedOn, store } = await createTestApi({ upgrade, mutatingAdmissionPolicies: true });
  await switchedOn.create<KubernetesObject>(policies, policy);
  await switchedOn.create<KubernetesObject>(bindings, { metadata, spec: { policyName: 'x' } });
  const client = createLocalClient(new ResourceApi({ store, upgrade }), { user: admin });
  const isMutated = async (name: string, by = client) =>
    (await by.create(resources.configMaps, configMap(name))).data?.by === 'policy';
  expect([await isMutated('on', switchedOn), await isMutated('off')]).toEqual([true, false]);
  expect(await deactivateBindings(client)).toEqual(['x']);
  isFinished = true;
  expect(await isMutated('upgraded')).toBe(false);
  await client.patch(bindings, metadata, 'merge', { metadata: { annotations: { [inactiveAnnotation]: null } } });
  expect(await isMutated('activated')).toBe(true);
});
