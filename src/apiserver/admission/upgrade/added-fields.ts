/** Locates the fields that a Kubernetes release added within an object. */
import { readFileSync } from 'node:fs';
import type { Schema, SchemaSet } from '../../../api/schema/schema.ts';

/** Field names by schema name. */
export type AddedFields = Readonly<Record<string, readonly string[]>>;

/** Field names from the object's root. `*` stands for every item of a list or every value of a map. */
export type FieldPath = readonly string[];

export function addedFieldsOf(release: string): AddedFields {
  const known = JSON.parse(readFileSync(new URL('../../../api/generated/release.json', import.meta.url), 'utf8'));
  return known.addedFields[release];
}

export function pathsOf(schemas: SchemaSet, name: string, added: AddedFields, outer: string[] = []): FieldPath[] {
  if (outer.includes(name)) return [];
  const within = (schema: Schema): FieldPath[] => {
    if (schema.$ref) return pathsOf(schemas, schema.$ref, added, [...outer, name]);
    const item = schema.items ?? schema.additionalProperties;
    return item ? within(item).map((path) => ['*', ...path]) : [];
  };
  return Object.entries(schemas.get(name).properties ?? {}).flatMap(([field, schema]) =>
    added[name]?.includes(field) ? [[field]] : within(schema).map((path) => [field, ...path]),
  );
}

/** Returns the objects at the path within `value` in which the path's last field is set. */
export function holdersOf(value: unknown, [field = '', ...rest]: FieldPath): Record<string, unknown>[] {
  if (value === null || typeof value !== 'object') return [];
  const holder = value as Record<string, unknown>;
  if (rest.length === 0) return holder[field] === undefined ? [] : [holder];
  return (field === '*' ? Object.values(holder) : [holder[field]]).flatMap((child) => holdersOf(child, rest));
}
