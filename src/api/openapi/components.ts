/** Schemas as OpenAPI documents carry them: references restored, and everything that a set of kinds refers to. */
import type { Schema, SchemaSet } from '../schema/schema.ts';
import { descriptionOf } from './descriptions.ts';

const refPrefix = '#/components/schemas/';

export function schemaRef(definition: string): { readonly $ref: string } {
  return { $ref: `${refPrefix}${definition}` };
}

/** The definitions named and all that they refer to, sorted by name, with what is known of their meaning. */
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
    // Where the field itself has no words, those of its type say most.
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

/** Beside a `$ref` nothing counts. */
function asAllOf(schema: object): object {
  return '$ref' in schema ? { allOf: [schema] } : schema;
}

/** The schema with full references; names referred to are added to `referred`. A `$ref` with neighbours goes into an `allOf`. */
function restore(schema: Schema, referred: string[]): object {
  const { $ref, items, properties, additionalProperties, ...rest } = schema;
  const result: Record<string, unknown> = { ...rest };
  if (items) result.items = restore(items, referred);
  if (additionalProperties) result.additionalProperties = restore(additionalProperties, referred);
  // Go clients drop an empty map, so the document would not survive their round trip.
  if (properties && Object.keys(properties).length > 0) {
    result.properties = Object.fromEntries(
      Object.entries(properties).map(([name, property]) => [name, restore(property, referred)]),
    );
  }
  if ($ref === undefined) return result;
  referred.push($ref);
  return Object.keys(result).length === 0 ? schemaRef($ref) : { ...result, allOf: [schemaRef($ref)] };
}
