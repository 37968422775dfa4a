import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { createKindRegistry } from '../registry.ts';
import { aggregatedDiscovery, aggregatedMediaType } from './aggregated.ts';
import { compareVersions, groupVersions } from './groups.ts';
import { apiGroup, apiGroupList, apiResourceList } from './plain.ts';

const resources = createKindRegistry().definitions;
const text = (value: unknown) => `${JSON.stringify(value, null, 1)}\n`;

test('aggregated discovery of all groups matches the snapshot, and its media type includes the version', async () => {
  const both = [aggregatedDiscovery(resources, 'v2', true), aggregatedDiscovery(resources, 'v2', false)];
  await expect(text(both)).toMatchFileSnapshot('testdata/aggregated.json');
  expect(aggregatedMediaType('v2beta1')).toBe(
    'application/json;g=apidiscovery.k8s.io;v=v2beta1;as=APIGroupDiscoveryList',
  );
});

test('unaggregated discovery matches the snapshot, and lists pods/eviction in group policy, as kubectl drain expects', async () => {
  await expect(text([apiGroupList(resources), apiResourceList(resources, '', 'v1')])).toMatchFileSnapshot(
    'testdata/plain.json',
  );
  const core = apiResourceList(resources, '', 'v1') as { resources: { name: string }[] };
  expect(core.resources.find((one) => one.name === 'pods/eviction')).toMatchObject({
    group: 'policy',
    version: 'v1',
    kind: 'Eviction',
  });
});

test('storageVersionHash matches that of Kubernetes', () => {
  const hashOf = (version: string, group: string, resource: string) => {
    const list = apiResourceList(resources, group, version) as {
      resources: { name: string; storageVersionHash?: string }[];
    };
    return list.resources.find(({ name }) => name === resource)?.storageVersionHash;
  };
  expect(hashOf('v1', '', 'pods')).toBe('xPOwRZ+Yhw8=');
  expect(hashOf('v1', 'apps', 'deployments')).toBe('8aSe+NMegvE=');
  expect(hashOf('v1', '', 'pods/status')).toBeUndefined();
});

test('omits groups and versions that are not served', () => {
  expect(apiGroup(resources, 'apps')).toMatchObject({ kind: 'APIGroup', preferredVersion: { version: 'v1' } });
  expect(apiGroup(resources, 'example.com')).toBeUndefined();
  expect(apiResourceList(resources, 'apps', 'v1beta1')).toBeUndefined();
});

test('lists kinds that are off by default once they are enabled, without affecting other versions', () => {
  const all = createKindRegistry({ mutatingAdmissionPolicies: true }).definitions;
  expect(apiResourceList(resources, 'admissionregistration.k8s.io', 'v1beta1')).toBeUndefined();
  expect(apiResourceList(all, 'admissionregistration.k8s.io', 'v1beta1')).toMatchObject({
    resources: [{ name: 'mutatingadmissionpolicies' }, { name: 'mutatingadmissionpolicybindings' }],
  });
  expect(apiGroup(all, 'admissionregistration.k8s.io')).toMatchObject({ preferredVersion: { version: 'v1' } });
  expect(apiResourceList(all, 'admissionregistration.k8s.io', 'v1')).toEqual(
    apiResourceList(resources, 'admissionregistration.k8s.io', 'v1'),
  );
});

/** Resources that Kubernetes serves by default and that are not in the kind registry. */
const missing = [
  // Access reviews, tokens and bindings are not stored kinds. See src/apiserver/virtual.
  'core/v1 bindings',
  'authentication.k8s.io/v1',
  'authorization.k8s.io/v1',
];

test('the resources, names, verbs and subresources of the registered kinds match those of Kubernetes, in the same order', () => {
  const wanted = readFileSync(new URL('testdata/kubernetes.txt', import.meta.url), 'utf8')
    .trimEnd()
    .split('\n');
  const lines = groupVersions(resources).flatMap(({ apiVersion, resources }) =>
    resources.flatMap((one) => [
      [
        apiVersion === 'v1' ? 'core/v1' : apiVersion,
        one.resource,
        one.kind,
        one.namespaced ? 'namespaced' : 'cluster',
        one.singular,
        one.verbs.join(','),
        `short:${one.shortNames.join(',')}`,
        `in:${one.categories.join(',')}`,
      ].join(' '),
      ...one.subresources.map(({ name, kind, verbs }) => {
        const other = kind.group !== one.group || kind.version !== one.version;
        return `  ${name} ${kind.kind} ${verbs.join(',')}${other ? ` of ${kind.group}/${kind.version}` : ''}`;
      }),
    ]),
  );
  const isMissing = (line: string) => missing.some((start) => line.startsWith(start));
  expect(lines).toEqual(wanted.filter((line) => !isMissing(line)));
});

test('sorts versions by preference', () => {
  const sorted = ['v1', 'foo10', 'v11alpha2', 'v10', 'v3beta1', 'v2', 'v11beta2', 'foo1', 'v12alpha1', 'v10beta3'];
  expect(sorted.sort(compareVersions)).toEqual([
    'v10',
    'v2',
    'v1',
    'v11beta2',
    'v10beta3',
    'v3beta1',
    'v12alpha1',
    'v11alpha2',
    'foo1',
    'foo10',
  ]);
});
