/** CustomResourceDefinitions for tests. */
import type { CustomResourceDefinition, CustomResourceDefinitionVersion } from '../generated/types/apiextensions-v1.ts';
import type { StructuralSchema } from './schema/schema.ts';

/**
 * Returns a definition of `things.example.com` with one version, which is stored and served unless `options` says
 * otherwise.
 */
export function definitionOf(
  schema: StructuralSchema,
  options: Partial<CustomResourceDefinitionVersion> = {},
): CustomResourceDefinition {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'things.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Namespaced',
      names: { plural: 'things', singular: 'thing', kind: 'Thing', listKind: 'ThingList', shortNames: ['th'] },
      versions: [versionOf('v1', schema, { storage: true, ...options })],
    },
    status: { storedVersions: ['v1'] },
  };
}

export function versionOf(
  name: string,
  schema: StructuralSchema,
  options: Partial<CustomResourceDefinitionVersion> = {},
): CustomResourceDefinitionVersion {
  return { name, served: true, storage: false, schema: { openAPIV3Schema: schema as never }, ...options };
}

/** Returns the schema of an object with these properties in its spec. */
export function specOf(properties: StructuralSchema['properties'], more: StructuralSchema = {}): StructuralSchema {
  return { type: 'object', properties: { spec: { type: 'object', properties, ...more } } };
}
