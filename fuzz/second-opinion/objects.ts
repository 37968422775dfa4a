/**
 * Generates random objects that fit a kind's schema. They use few names and values, so that two objects overlap a lot.
 */
import { decodeBySchema } from '../../src/api/schema/decode.ts';
import { builtInSchemas, type Schema, specialTypes } from '../../src/api/schema/schema.ts';
import type { KubernetesObject } from '../../src/api/types.ts';
import type { Prng } from '../../src/lib/prng.ts';

export type Json = Record<string, unknown>;

const words = ['a', 'b', 'c', 'TCP', 'UDP'] as const;
const maxDepth = 8;

/** Decodes the object by its kind's schema. That drops empty values, so the result is comparable with Go's structs. */
export function typedObject(object: Json): KubernetesObject {
  const schemas = builtInSchemas();
  const { apiVersion, kind } = object as { apiVersion: string; kind: string };
  const { value } = decodeBySchema(schemas, schemas.definitionOfKind(apiVersion, kind)!, object);
  return { ...value, apiVersion, kind };
}

/** Removes Go's zero values: empty objects, lists and strings, zeros (including quantities) and false. */
export function withoutEmpty(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map((item) => withoutEmpty(item) ?? null);
  if (typeof value !== 'object' || value === null) return value === '0' ? undefined : value || undefined;
  const kept = Object.entries(value).flatMap(([name, inner]) => {
    const plain = withoutEmpty(inner);
    return plain === undefined ? [] : [[name, plain] as const];
  });
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

export interface ObjectOptions {
  /** The probability that an optional field of a nested object is generated. Top-level fields are always generated. */
  readonly likely: number;
  /**
   * Gives a non-empty value to every field that Go always serializes, so that defaulting does not affect the
   * comparison.
   */
  readonly complete?: boolean;
}

const special: Readonly<Record<string, (prng: Prng) => unknown>> = {
  [specialTypes.quantity]: (prng) => prng.pick(['1', '500m', '2Gi']),
  [specialTypes.intOrString]: (prng) => prng.pick<unknown>([80, 'http', '25%']),
  [specialTypes.time]: (prng) => prng.pick(['2026-01-02T03:04:05Z', '1999-12-31T23:59:59Z']),
  [specialTypes.microTime]: () => '2026-01-02T03:04:05.000006Z',
};
const freeForm = /\.(RawExtension|FieldsV1|JSON|JSONSchemaProps\w*)$/;

/**
 * Generates a value that fits the schema. Returns undefined for free-form types, for objects deeper than `maxDepth`,
 * and for lists and nested objects that stay empty.
 */
export function fittingValue(prng: Prng, schema: Schema, options: ObjectOptions, depth = 0): unknown {
  const { $ref } = schema;
  if ($ref !== undefined) {
    const make = special[$ref];
    if (make) return make(prng);
    if (freeForm.test($ref)) return undefined;
  }
  const own = builtInSchemas().resolve(schema);
  switch (own.type) {
    case 'string':
      return own.format === 'byte' ? prng.pick(['aGk=', 'AAECAw==']) : prng.pick(words);
    case 'integer':
      return prng.pick([1, 2, 80]);
    case 'number':
      return prng.pick([0.5, 1]);
    case 'boolean':
      return true;
    case 'array':
      return listOf(prng, schema, own, options, depth);
    default:
  }
  if (depth > maxDepth) return undefined;
  const result: Json = {};
  if (own.additionalProperties) {
    for (const key of words.slice(0, 3)) {
      if (!prng.chance(0.4)) continue;
      const value = fittingValue(prng, own.additionalProperties, options, depth + 1);
      if (value !== undefined) result[key] = value;
    }
  }
  for (const [name, property] of Object.entries(own.properties ?? {})) {
    // Skips `apiVersion` and `kind`, because protobuf drops them from an embedded object.
    if (own['x-kubernetes-group-version-kind'] && (name === 'apiVersion' || name === 'kind')) continue;
    const always = options.complete && (isAlwaysThere(property) || nullWhenAbsent.has(name));
    // Skips these fields, because they are nested so deeply that their contents would exceed `maxDepth`.
    if (options.complete && (name === 'ephemeral' || name === 'projected')) continue;
    if (depth > 0 && !always && !own.required?.includes(name) && !prng.chance(options.likely)) continue;
    let value = fittingValue(prng, property, options, depth + 1);
    for (let more = 0; always && value === undefined && more < 20; more++) {
      value = fittingValue(prng, property, { ...options, likely: 0.5 }, depth + 1);
    }
    if (value !== undefined) result[name] = value;
  }
  return Object.keys(result).length > 0 || depth === 0 ? result : undefined;
}

/** Fields that Go serializes as null when they are unset. */
const nullWhenAbsent: ReadonlySet<string> = new Set(['apiGroup', 'names']);

/**
 * Whether Go serializes the field even if it was not set. That applies to times, int-or-string values, and fields with
 * a default in the schema, such as structs.
 */
function isAlwaysThere({ $ref, default: value }: Schema): boolean {
  return value !== undefined || $ref === specialTypes.time || $ref === specialTypes.intOrString;
}

/** Generates a list without duplicate items or duplicate keys. */
function listOf(prng: Prng, schema: Schema, own: Schema, options: ObjectOptions, depth: number): unknown {
  const marked = schema['x-kubernetes-list-type'] ? schema : own;
  const mergeKey = schema['x-kubernetes-patch-merge-key'];
  const keys = marked['x-kubernetes-list-map-keys'] ?? (mergeKey ? [mergeKey] : []);
  const items = new Map<string, unknown>();
  for (let count = prng.integer(1, 3); count > 0; count--) {
    const item = fittingValue(prng, own.items ?? {}, options, depth + 1);
    if (item === undefined) continue;
    let id = JSON.stringify(item);
    if (keys.length > 0) {
      const properties = builtInSchemas().resolve(own.items ?? {}).properties ?? {};
      const fields = item as Json;
      for (const key of keys) fields[key] ??= fittingValue(prng, properties[key] ?? {}, options, depth + 2) ?? 'a';
      id = JSON.stringify(keys.map((key) => fields[key]));
      if (mergeKey && !keys.includes(mergeKey)) fields[mergeKey] ??= prng.pick(words);
    }
    items.set(id, item);
  }
  return items.size > 0 ? [...items.values()] : undefined;
}
