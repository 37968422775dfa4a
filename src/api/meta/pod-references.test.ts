import { expect, test } from 'vitest';
import type { Pod } from '../generated/types/core-v1.ts';
import { builtInSchemas } from '../schema/schema.ts';
import { apiReferenceOf, referencedNamesOf } from './pod-references.ts';

const fieldsOf = (definition: string) => builtInSchemas().get(definition).properties ?? {};
const podWith = (volume: object) => ({ spec: { containers: [], volumes: [{ name: 'v', ...volume }] } }) as Pod;

/** Every volume source in the schema, each with a function that wraps it in a volume. */
const sources = [
  ...Object.entries(fieldsOf('io.k8s.api.core.v1.Volume'))
    .filter(([type]) => type !== 'name')
    .map(([type, { $ref }]) => ({ type, definition: $ref!, volume: (source: object) => ({ [type]: source }) })),
  ...Object.entries(fieldsOf('io.k8s.api.core.v1.VolumeProjection')).map(([type, { $ref }]) => ({
    type: `projected.${type}`,
    definition: $ref!,
    volume: (source: object) => ({ projected: { sources: [{ [type]: source }] } }),
  })),
];

/** The sources that Kubernetes 1.35 allows in a mirror pod, provided that they name no Secret. */
const selfContained = `awsElasticBlockStore azureDisk cephfs cinder downwardAPI emptyDir fc flexVolume flocker
  gcePersistentDisk gitRepo hostPath image iscsi nfs photonPersistentDisk portworxVolume projected projected.downwardAPI
  quobyte rbd scaleIO storageos vsphereVolume`.split(/\s+/);

test('the volume sources without an API reference are those that Kubernetes allows in a mirror pod, and an unknown source counts as a reference', () => {
  const free = sources.filter(({ volume }) => apiReferenceOf(podWith(volume({}))) === undefined);
  expect(free.map(({ type }) => type).sort()).toEqual(selfContained);
  expect(apiReferenceOf(podWith({ future: {} }))).toContain('unknown type');
  expect(apiReferenceOf(podWith({ projected: { sources: [{ future: {} }] } }))).toContain('unknown type');
});

test('referencedNamesOf() finds every volume source field in the schema that names a Secret or ConfigMap', () => {
  let count = 0;
  for (const { type, definition, volume } of sources) {
    for (const field of Object.keys(fieldsOf(definition))) {
      const isOwnName = field === 'name' && /secret|configMap/.test(type);
      if (!isOwnName && !/secret(Ref|Name)$/i.test(field)) continue;
      const pod = podWith(volume({ [field]: field.endsWith('Ref') ? { name: 'x' } : 'x' }));
      const kind = type.endsWith('configMap') ? 'configmaps' : 'secrets';
      expect([...referencedNamesOf(pod)[kind]], `${type}.${field}`).toEqual(['x']);
      expect(apiReferenceOf(pod)).toBe(kind);
      count++;
    }
  }
  expect(count).toBe(13);
});
