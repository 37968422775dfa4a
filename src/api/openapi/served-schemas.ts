/**
 * Filters out the schema definitions of disabled alpha and beta API versions, because the OpenAPI v2 document lists
 * every definition that it is given.
 */
import type { ResourceDefinition } from '../definition.ts';
import { SchemaSet } from '../schema/schema.ts';

/** Matches the package prefix of an alpha or beta definition, such as `io.k8s.api.GROUP.v1beta1`. */
const offByDefault = /^.+\.v\d+(?:alpha|beta)\d+(?=\.\w+$)/;

/** Returns the schemas without the definitions of alpha and beta API versions in which no resource is served. */
export function servedSchemas(schemas: SchemaSet, resources: readonly Pick<ResourceDefinition, 'schema'>[]): SchemaSet {
  const versionOf = (definition: string) => offByDefault.exec(definition)?.[0];
  const served = new Set(resources.map(({ schema }) => versionOf(schema)));
  const definitions = [...schemas.definitions].filter(([name]) => {
    const version = versionOf(name);
    return version === undefined || served.has(version);
  });
  return definitions.length === schemas.definitions.size ? schemas : new SchemaSet(Object.fromEntries(definitions));
}
