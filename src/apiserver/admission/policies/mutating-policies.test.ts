import { expect, test } from 'vitest';
import type {
  MutatingAdmissionPolicyBindingSpec,
  MutatingAdmissionPolicySpec,
  Mutation,
} from '../../../api/generated/types/admissionregistration-v1beta1.ts';
import { type KubernetesObject, resources, type TypedObject } from '../../../api/types.ts';
import { configMap, createTestApi, pod } from '../../testing/test-api.ts';

const admission = { group: 'admissionregistration.k8s.io', version: 'v1beta1' };
const configMaps = { group: '', version: 'v1', resource: 'configmaps' };
const deployments = { group: 'apps', version: 'v1', resource: 'deployments' };

const applied = (expression: string): Mutation => ({
  patchType: 'ApplyConfiguration',
  applyConfiguration: { expression },
});
const patched = (expression: string): Mutation => ({ patchType: 'JSONPatch', jsonPatch: { expression } });
const labelled = (label: string, value: string) =>
  applied(`Object{metadata: Object.metadata{labels: {"${label}": ${value}}}}`);
const ruleFor = (resource: string, group = '', operations = ['CREATE', 'UPDATE']) => ({
  resourceRules: [{ operations, apiGroups: [group], apiVersions: ['v1'], resources: [resource] }],
});

/** An expression that evaluates to true and costs 350,000 CEL cost units. */
const check = 'authorizer.path("/healthz").check("get").allowed()';

interface Policy extends Partial<MutatingAdmissionPolicySpec> {
  readonly name?: string;
  readonly bindings?: readonly Partial<MutatingAdmissionPolicyBindingSpec>[];
}

/** By default, each policy matches ConfigMaps, is never reinvoked, and has one binding. */
async function apiWith(...policies: Policy[]) {
  const api = await createTestApi({ policy: true, mutatingAdmissionPolicies: true });
  const create = (resource: string, kind: string, name: string, spec: object) =>
    api.client.create({ ...admission, resource }, {
      apiVersion: 'admissionregistration.k8s.io/v1beta1',
      kind,
      metadata: { name },
      spec,
    } as KubernetesObject);
  for (const [index, { name = `p${index}`, bindings = [{}], ...policy }] of policies.entries()) {
    const defaults = { matchConstraints: ruleFor('configmaps'), reinvocationPolicy: 'Never' };
    await create('mutatingadmissionpolicies', 'MutatingAdmissionPolicy', name, { ...defaults, ...policy });
    for (const [at, binding] of bindings.entries()) {
      const spec = { policyName: name, ...binding };
      await create('mutatingadmissionpolicybindings', 'MutatingAdmissionPolicyBinding', `${name}-b${at}`, spec);
    }
  }
  return api;
}

const labelsOf = ({ metadata }: TypedObject) => metadata?.labels;

function deployment(podSpec: object): KubernetesObject {
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'a', image: 'nginx:1' }], ...podSpec } };
  const spec = { replicas: 2, selector: { matchLabels: labels }, template };
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'd', namespace: 'default' }, spec };
}

test('an ApplyConfiguration mutation is merged into the object, and the result gets its defaults', async () => {
  const volumes = `Object{spec: Object.spec{
    replicas: object.spec.replicas % 2 == 0 ? object.spec.replicas + 1 : object.spec.replicas,
    template: Object.spec.template{spec: Object.spec.template.spec{
      volumes: [Object.spec.template.spec.volumes{name: "y", configMap: Object.spec.template.spec.volumes.configMap{name: "c"}}],
      ?hostname: optional.none()
    }}
  }}`;
  const { client } = await apiWith({
    matchConstraints: ruleFor('deployments', 'apps'),
    mutations: [applied(volumes)],
  });
  const { spec } = await client.create(deployments, deployment({ volumes: [{ name: 'x', emptyDir: {} }] }));
  expect(spec).toMatchObject({
    replicas: 3,
    template: {
      spec: {
        volumes: [
          { name: 'x', emptyDir: {} },
          { name: 'y', configMap: { name: 'c', defaultMode: 0o644 } },
        ],
        containers: [{ name: 'a' }],
      },
    },
  });
});

test('applies a JSON patch, and skips a patch whose test operation fails', async () => {
  const { client } = await apiWith({
    variables: [{ name: 'key', expression: '"/metadata/labels/" + jsonpatch.escapeKey("example.com/a")' }],
    mutations: [
      patched('has(object.metadata.labels) ? [] : [JSONPatch{op: "add", path: "/metadata/labels", value: {"a": "b"}}]'),
      patched(`[
        JSONPatch{op: "add", path: variables.key, value: string(object.metadata.labels.size())},
        JSONPatch{op: "copy", from: variables.key, path: "/metadata/labels/b"}
      ]`),
      patched(`[
        JSONPatch{op: "replace", path: variables.key, value: "lost"},
        JSONPatch{op: "test", path: "/metadata/name", value: "other"}
      ]`),
    ],
  });
  expect(labelsOf(await client.create(configMaps, configMap('c')))).toEqual({ a: 'b', 'example.com/a': '1', b: '1' });
});

test('policies run in order after the built-in plugins, and their conditions see earlier mutations', async () => {
  const { client } = await apiWith(
    { matchConstraints: ruleFor('pods'), mutations: [labelled('account', 'object.spec.serviceAccountName')] },
    {
      matchConstraints: ruleFor('pods'),
      matchConditions: [{ name: 'labelled', expression: 'has(object.metadata.labels.account)' }],
      mutations: [labelled('second', '"yes"')],
    },
    {
      matchConstraints: ruleFor('pods'),
      matchConditions: [{ name: 'third', expression: 'has(object.metadata.labels.third)' }],
      mutations: [labelled('never', '"yes"')],
    },
  );
  expect(labelsOf(await client.create(resources.pods, pod('a')))).toEqual({ account: 'default', second: 'yes' });
});

test('an IfNeeded policy is reinvoked with each of its params after another policy changes the object', async () => {
  const count = applied(
    'Object{metadata: Object.metadata{annotations: {"n": string(int(object.metadata.annotations.n) + 1)}}}',
  );
  const params = applied('Object{metadata: Object.metadata{annotations: params.data}}');
  const paramKind = { apiVersion: 'v1', kind: 'ConfigMap' };
  const matchConstraints = ruleFor('secrets');
  const selected = { selector: { matchLabels: { param: 'yes' } }, parameterNotFoundAction: 'Deny' };
  const { client } = await apiWith(
    {
      matchConstraints,
      paramKind,
      reinvocationPolicy: 'IfNeeded',
      mutations: [params, count],
      bindings: [{ paramRef: selected }],
    },
    {
      matchConstraints,
      paramKind,
      mutations: [params, count],
      bindings: [{ paramRef: { name: 'third', parameterNotFoundAction: 'Allow' } }],
    },
  );
  const secret = (name: string) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: 'default', annotations: { n: '0' } },
  });
  const secrets = { ...configMaps, resource: 'secrets' };
  await expect(client.create(secrets, secret('a'))).rejects.toThrow(
    "policy 'p0' with binding 'p0-b0' denied request: failed to configure binding: no params found",
  );
  await client.create(configMaps, configMap('first', { first: 'yes' }, { param: 'yes' }));
  await client.create(configMaps, configMap('second', { second: 'yes' }, { param: 'yes' }));
  await client.create(configMaps, configMap('third', { third: 'yes' }));
  const { metadata } = await client.create(secrets, secret('a'));
  // Three evaluations in the first round, and two in the reinvocation.
  expect(metadata?.annotations).toEqual({ first: 'yes', second: 'yes', third: 'yes', n: '5' });
});

test.each<[string, Mutation, string]>([
  ['an error of the expression', labelled('a', 'object.data.none'), 'resulted in error: no such key: none'],
  [
    'something atomic',
    applied('Object{metadata: Object.metadata{ownerReferences: [], managedFields: [Object.metadata.managedFields{}]}}'),
    'error applying patch: invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: .metadata.managedFields',
  ],
  [
    'a type of another place',
    applied('Object{data: Object.date{}}'),
    'type mismatch: unexpected type name "Object.date", expected "Object.data"',
  ],
  [
    'an unknown field',
    applied('Object{date: {"a": "b"}}'),
    'error applying patch: failed to convert patch object to typed object: .date: field not declared in schema',
  ],
  [
    'a patch that does not fit',
    patched('[JSONPatch{op: "remove", path: "/data/none"}]'),
    'denied request: JSON Patch: ',
  ],
  [
    'a patch with an unknown field',
    patched('[JSONPatch{op: "add", path: "/date", value: 1}]'),
    'strict decoding error: unknown field "date"',
  ],
  [
    'a type of another place in a patch',
    patched('[JSONPatch{op: "add", path: "/data", value: Object.data{a: Object.b{}}}]'),
    'type mismatch: unexpected type name "Object.b", expected "Object.data.a"',
  ],
  [
    'more cost than is allowed',
    labelled('a', `${[check, check, check].join(' && ')} ? "a" : "b"`),
    'cost limit exceeded',
  ],
])('%s rejects the request, unless the failure policy is Ignore', async (_, mutation, message) => {
  const mutations = [labelled('before', '"yes"'), mutation, labelled('after', '"yes"')];
  const closed = await apiWith({ mutations });
  const refused = closed.client.create(configMaps, configMap('c', { a: '1' }));
  await expect(refused).rejects.toThrow("policy 'p0' with binding 'p0-b0' denied request: ");
  await expect(refused).rejects.toMatchObject({
    code: 403,
    reason: 'Invalid',
    message: expect.stringContaining(message),
    details: { name: 'c', kind: 'configmaps', causes: [{ message: expect.stringContaining(message) }] },
  });
  const open = await apiWith({ mutations, failurePolicy: 'Ignore' });
  const created = await open.client.create(configMaps, configMap('c', { a: '1' }));
  expect(created).toMatchObject({ data: { a: '1' }, metadata: { labels: { before: 'yes', after: 'yes' } } });
});

test('all mutations of a policy evaluation share one CEL cost budget', async () => {
  const mutations = Array.from({ length: 40 }, (_, index) => labelled(`l${index}`, `${check} ? "a" : "b"`));
  const { client } = await apiWith({ mutations, failurePolicy: 'Ignore' });
  const labels = labelsOf(await client.create(configMaps, configMap('c')));
  expect(Object.keys(labels ?? {})).toHaveLength(28);
});

test('a policy sees and changes the object in the version that it matches', async () => {
  const rule = { operations: ['CREATE'], apiGroups: ['autoscaling'], apiVersions: ['v1'], resources: ['*'] };
  const { client } = await apiWith({
    matchConstraints: { resourceRules: [rule] },
    mutations: [
      applied(
        'Object{spec: Object.spec{targetCPUUtilizationPercentage: object.spec.targetCPUUtilizationPercentage + 5}}',
      ),
    ],
  });
  const target = (averageUtilization: number) => [
    { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization } } },
  ];
  const autoscaler = {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'h', namespace: 'default' },
    spec: {
      maxReplicas: 3,
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' },
      metrics: target(50),
    },
  };
  const v2 = { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' };
  const created = await client.create<KubernetesObject>(v2, autoscaler);
  expect(created.spec).toMatchObject({ metrics: target(55) });
});

test('bindings narrow what a policy matches, and a rule for namespaces/status matches a status update', async () => {
  const { client } = await apiWith({
    matchConstraints: {
      resourceRules: [
        ...ruleFor('configmaps').resourceRules,
        ...ruleFor('namespaces/status', '', ['UPDATE']).resourceRules,
      ],
    },
    mutations: [labelled('by', 'request.resource.resource')],
    bindings: [
      { matchResources: ruleFor('namespaces/status', '', ['*']) },
      { matchResources: { objectSelector: { matchLabels: { wanted: 'yes' } } } },
    ],
  });
  expect(labelsOf(await client.create(configMaps, configMap('a')))).toBeUndefined();
  const wanted = await client.create(configMaps, configMap('b', {}, { wanted: 'yes' }));
  expect(labelsOf(wanted)).toEqual({ wanted: 'yes', by: 'configmaps' });
  const space = await client.get(resources.namespaces, { name: 'default' });
  expect(labelsOf(space)).not.toHaveProperty('by');
  expect(labelsOf(await client.update(resources.namespaces, space, 'status'))).toMatchObject({ by: 'namespaces' });
});

test('v1beta1 is not served unless it is enabled', async () => {
  const { client } = await createTestApi({ policy: true });
  await expect(client.list({ ...admission, resource: 'mutatingadmissionpolicies' })).rejects.toMatchObject({
    reason: 'NotFound',
  });
});
