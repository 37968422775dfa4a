/**
 * Builds the schema components of an OpenAPI document: all definitions that a set of kinds references, with full `$ref`
 * paths.
 */
import type { Schema, SchemaSet } from '../schema/schema.ts';
import { descriptionOf } from './descriptions.ts';

const refPrefix = '#/components/schemas/';

export function schemaRef(definition: string): { readonly $ref: string } {
  return { $ref: `${refPrefix}${definition}` };
}

/**
 * Returns the named definitions and all that they reference, sorted by name, with any descriptions that are available.
 */
export function components(schemas: SchemaSet, roots: Iterable<string>): Record<string, object> {
  const found = new Map<string, object>();
  const open = [...roots];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    if (found.has(name)) continue;
    found.set(name, described(name, schemas.get(name), restore(schemas.get(name), open)));
  }
  return Object.fromEntries([...found].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function described(name: string, { properties = {} }: Schema, restored: object): object {
  const description = descriptionOf(name);
  if (!description) return restored;
  const shown: Record<string, object> = {};
  for (const [field, property] of Object.entries(
    (restored as { properties?: Record<string, object> }).properties ?? {},
  )) {
    const { $ref } = properties[field] ?? {};
    // A field without its own description uses that of its type.
    const words = description.field(field) ?? ($ref && descriptionOf($ref)?.about);
    shown[field] = words ? { description: words, ...asAllOf(property) } : property;
  }
  const { about } = description;
  return {
    ...(about && { description: about }),
    ...restored,
    ...(Object.keys(shown).length > 0 && { properties: shown }),
  };
}

/** Wraps a `$ref` in `allOf`, because OpenAPI ignores the siblings of a `$ref`. */
function asAllOf(schema: object): object {
  return '$ref' in schema ? { allOf: [schema] } : schema;
}

/**
 * Returns the schema with full `$ref` paths, and adds the referenced names to `referred`. A `$ref` with siblings is
 * wrapped in `allOf`.
 */
function restore(schema: Schema, referred: string[]): object {
  const { $ref, items, properties, additionalProperties, ...rest } = schema;
  const result: Record<string, unknown> = { ...rest };
  if (items) result.items = restore(items, referred);
  if (additionalProperties) result.additionalProperties = restore(additionalProperties, referred);
  // Omit empty `properties`. Go clients drop an empty map, so the document would change when they decode and re-encode
  // it.
  if (properties && Object.keys(properties).length > 0) {
    result.properties = Object.fromEntries(
      Object.entries(properties).map(([name, property]) => [name, restore(property, referred)]),
    );
  }
  if ($ref === undefined) return result;
  referred.push($ref);
  return Object.keys(result).length === 0 ? schemaRef($ref) : { ...result, allOf: [schemaRef($ref)] };
}
