/** Derives the CEL types of custom resources from their CustomResourceDefinitions, for admission expressions. */
import type { celTypes } from '../../lib/cel/index.ts';
import { definitionNameOf, openApiSchema } from '../custom-resources/open-api.ts';
import type { StructuralSchema } from '../custom-resources/schema/schema.ts';
import type { CustomResourceDefinition } from '../generated/types/apiextensions-v1.ts';
import type { SchemaSet } from '../schema/schema.ts';
import { typeOfSchema } from './schema-type.ts';

/**
 * Returns the CEL type of one version of a CRD, or undefined if that version is not served or has no schema. `schemas`
 * provides ObjectMeta.
 */
export function typeOfCustomKind(
  schemas: SchemaSet,
  { spec }: CustomResourceDefinition,
  version: string,
): celTypes.CelType | undefined {
  const schema = spec.versions.find(({ name, served }) => served && name === version)?.schema?.openAPIV3Schema;
  if (!schema) return undefined;
  const kind = { group: spec.group, version, kind: spec.names.kind };
  return typeOfSchema(schemas, openApiSchema(kind, schema as StructuralSchema, 3), definitionNameOf(kind));
}
