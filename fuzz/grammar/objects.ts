/**
 * Generates API objects. Each starts as a known object, a sample or a value built from the schema, and is then usually
 * mutated.
 */
import type { ResourceDefinition } from '../../src/api/definition.ts';
import { builtInSchemas, type Schema, type SchemaSet, specialTypes } from '../../src/api/schema/schema.ts';
import { apiVersionOf } from '../../src/api/types.ts';
import type { Prng } from '../../src/lib/prng.ts';
import type { World } from '../world.ts';
import { anyJson, anyString, numbers } from './values.ts';

export type Json = Record<string, unknown>;

const maxDepth = 7;

export function anyObject(world: World, definition: ResourceDefinition): Json {
  const { prng } = world;
  const known = world.known.filter((one) => one.definition === definition);
  const start: Json =
    known.length > 0 && prng.chance(0.4)
      ? (structuredClone(prng.pick(known).object) as Json)
      : prng.chance(0.85)
        ? (world.sample(definition) as unknown as Json)
        : bySchema(prng, definition);
  const changes = prng.chance(0.35) ? 0 : prng.integer(1, 4);
  for (let i = 0; i < changes; i++) mutate(prng, start, schemaOf(definition));
  if (prng.chance(0.1)) metadataNoise(prng, start);
  return start;
}

function schemaOf(definition: ResourceDefinition): Schema | undefined {
  return builtInSchemas().definitions.get(definition.schema);
}

export function bySchema(prng: Prng, definition: ResourceDefinition): Json {
  const schema = schemaOf(definition);
  const value = schema ? valueBySchema(prng, builtInSchemas(), schema, 0) : anyJson(prng);
  const metadata = { name: prng.pick(['a', 'b', 'c']) };
  const rest = typeof value === 'object' && value !== null ? (value as Json) : {};
  return { ...rest, apiVersion: apiVersionOf(definition), kind: definition.kind, metadata };
}

/** Generates a value that usually has the schema's type. */
export function valueBySchema(prng: Prng, schemas: SchemaSet, schema: Schema, depth: number): unknown {
  if (prng.chance(0.02)) return anyJson(prng);
  if (schema.$ref) {
    const special = specialValue(prng, schema.$ref);
    if (special !== undefined) return special;
  }
  const own = schemas.resolve(schema);
  switch (own.type) {
    case 'string':
      return anyString(prng);
    case 'integer':
    case 'number':
      return prng.pick(numbers);
    case 'boolean':
      return prng.chance(0.5);
    case 'array': {
      const items = own.items;
      if (!items || depth > maxDepth) return [];
      return Array.from({ length: prng.integer(0, 2) }, () => valueBySchema(prng, schemas, items, depth + 1));
    }
    default: {
      if (depth > maxDepth) return {};
      if (own.additionalProperties) {
        const { additionalProperties } = own;
        const entries = Array.from({ length: prng.integer(0, 2) }, () => [
          anyString(prng),
          valueBySchema(prng, schemas, additionalProperties, depth + 1),
        ]);
        return Object.fromEntries(entries);
      }
      const result: Json = {};
      for (const [name, property] of Object.entries(own.properties ?? {})) {
        const wanted = own.required?.includes(name) ? 0.95 : depth < 2 ? 0.4 : 0.15;
        if (prng.chance(wanted)) result[name] = valueBySchema(prng, schemas, property, depth + 1);
      }
      return result;
    }
  }
}

function specialValue(prng: Prng, ref: string): unknown {
  switch (ref) {
    case specialTypes.quantity:
      return prng.pick(['1', '100m', '1Gi', '-1', '1e3', 'x', '', '1.5', '0', '9'.repeat(40), '1e-30', '12E', 1, 0.5]);
    case specialTypes.intOrString:
      return prng.pick([1, 0, -1, '50%', '101%', 'http', '', '%', 70000]);
    case specialTypes.time:
    case specialTypes.microTime:
      return prng.pick(['2024-01-01T00:00:00Z', '2024-01-01T00:00:00.123456Z', 'x', '', null, '2024-13-01T00:00:00Z']);
    default:
      return undefined;
  }
}

/** Makes at most one random change to `root`, in place. */
export function mutate(prng: Prng, root: Json, schema?: Schema): void {
  const schemas = builtInSchemas();
  let at: Json | unknown[] = root;
  let own = schema && schemas.resolve(schema);
  for (let depth = 0; depth < 8; depth++) {
    const keys = Object.keys(at);
    const inner = keys.filter((key) => typeof (at as Json)[key] === 'object' && (at as Json)[key] !== null);
    if (inner.length === 0 || prng.chance(0.2)) break;
    const key = prng.pick(inner);
    at = (at as Json)[key] as Json;
    const below: Schema | undefined = own?.properties?.[key] ?? own?.items ?? own?.additionalProperties;
    own = below && schemas.resolve(below);
  }
  const target = at as Json;
  const keys = Object.keys(target);
  const properties = Object.entries(own?.properties ?? {});
  switch (prng.integer(0, 6)) {
    case 0:
      if (keys.length > 0) delete target[prng.pick(keys)];
      return;
    case 1:
      if (keys.length > 0) target[prng.pick(keys)] = anyJson(prng);
      return;
    case 2:
      if (Array.isArray(at)) at.push(...(at.length > 0 ? [structuredClone(at[0])] : [anyJson(prng)]));
      else setOwn(target, anyString(prng), anyJson(prng));
      return;
    case 3:
      if (keys.length > 0) target[prng.pick(keys)] = null;
      return;
    default:
      if (properties.length === 0) {
        if (keys.length > 0) target[prng.pick(keys)] = anyString(prng);
        return;
      }
      {
        const [name, property] = prng.pick(properties);
        target[name] = valueBySchema(prng, schemas, property, 3);
      }
  }
}

/** Sets an own property, even for the key `__proto__`, as a JSON parser does. */
function setOwn(target: Json, key: string, value: unknown): void {
  Object.defineProperty(target, key, { value, enumerable: true, configurable: true, writable: true });
}

function metadataNoise(prng: Prng, object: Json): void {
  if (typeof object.metadata !== 'object' || object.metadata === null) return;
  const metadata = object.metadata as Json;
  const noise: readonly [string, () => unknown][] = [
    ['managedFields', () => managedFields(prng)],
    ['finalizers', () => [prng.pick(['a.b/c', 'foregroundDeletion', 'orphan', anyString(prng)])]],
    [
      'ownerReferences',
      () => [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'a', uid: 'u', controller: prng.chance(0.5) }],
    ],
    ['generateName', () => prng.pick(['a-', '', 'A', 'x'.repeat(300), anyString(prng)])],
    ['resourceVersion', () => prng.pick(['', '0', '1', 'x', '-1', '99999999', '18446744073709551616', 5])],
    ['uid', () => prng.pick(['', 'x', '00000000-0000-0000-0000-000000000000'])],
    ['labels', () => ({ [anyString(prng)]: anyString(prng) })],
    ['annotations', () => ({ [anyString(prng)]: anyString(prng) })],
    ['deletionTimestamp', () => prng.pick(['2024-01-01T00:00:00Z', 'x', null])],
    ['deletionGracePeriodSeconds', () => prng.pick(numbers)],
    ['generation', () => prng.pick(numbers)],
    ['selfLink', () => anyString(prng)],
    ['name', () => anyString(prng)],
    ['namespace', () => anyString(prng)],
    ['creationTimestamp', () => prng.pick(['x', null, '2024-01-01T00:00:00Z', 5])],
  ];
  const [field, make] = prng.pick(noise);
  metadata[field] = make();
}

export function managedFields(prng: Prng): unknown {
  const fields = () =>
    prng.pick<unknown>([
      {},
      { 'f:metadata': { 'f:labels': { '.': {}, 'f:a': {} } } },
      { 'f:spec': { 'f:containers': { 'k:{"name":"a"}': { '.': {}, 'f:image': {} } } } },
      { 'k:{': {} },
      { 'v:"x"': {}, 'i:0': {}, 'i:-1': {}, 'x:': {}, '': {} },
      { 'f:data': 5 },
      { 'f:__proto__': { 'f:constructor': {} } },
      anyJson(prng),
    ]);
  return Array.from({ length: prng.integer(0, 3) }, () => ({
    manager: anyString(prng),
    operation: prng.pick(['Apply', 'Update', '', 'x']),
    apiVersion: prng.pick(['v1', 'apps/v1', '', 'x/y/z', 'none/v1']),
    time: prng.pick(['2024-01-01T00:00:00Z', 'x', null]),
    fieldsType: prng.pick(['FieldsV1', '', 'x']),
    fieldsV1: fields(),
    subresource: prng.pick(['', 'status', 'x']),
  }));
}
