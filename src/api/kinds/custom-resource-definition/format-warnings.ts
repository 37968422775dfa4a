/**
 * Warnings about the schemas of a CRD: unrecognized string formats, and lists of type `set` whose items are objects or
 * arrays.
 */
import { isKnownFormat } from '../../custom-resources/schema/formats.ts';
import { type StructuralSchema, subschemas } from '../../custom-resources/schema/schema.ts';
import type { CustomResourceDefinition } from '../../generated/types/apiextensions-v1.ts';

/** Returns the schema warnings. On update, omits those that the old definition also had. */
export function formatWarnings(definition: CustomResourceDefinition, old?: CustomResourceDefinition): string[] {
  const before = old ? schemaWarnings(old) : new Set();
  return [...schemaWarnings(definition)].filter((warning) => !before.has(warning));
}

function schemaWarnings({ spec }: CustomResourceDefinition): Set<string> {
  const found = new Set<string>();
  const visit = (schema: StructuralSchema) => {
    if (schema.type === 'string' && schema.format && !isKnownFormat(schema.format))
      found.add(`unrecognized format "${schema.format}"`);
    const itemType = schema['x-kubernetes-list-type'] === 'set' && schema.items?.type;
    if (itemType === 'object' || itemType === 'array') {
      found.add(
        `x-kubernetes-list-type: set for items of type "${itemType}" is not supported by server-side apply or CEL validation rules`,
      );
    }
    for (const inner of subschemas(schema)) visit(inner);
  };
  for (const { schema } of spec?.versions ?? []) {
    if (schema?.openAPIV3Schema) visit(schema.openAPIV3Schema as StructuralSchema);
  }
  return found;
}
