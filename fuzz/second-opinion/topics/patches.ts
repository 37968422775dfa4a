/** Applies JSON, merge and strategic merge patches to schema-valid objects, using every strategic directive. */
import type { ResourceDefinition } from '../../../src/api/definition.ts';
import { patchObject } from '../../../src/api/patch/apply.ts';
import { createKindRegistry } from '../../../src/api/registry.ts';
import { builtInSchemas, type Schema } from '../../../src/api/schema/schema.ts';
import { apiVersionOf } from '../../../src/api/types.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { fittingValue, type Json, typedObject, withoutEmpty } from '../objects.ts';
import type { Topic } from '../types.ts';

interface PatchCase {
  readonly type: 'json' | 'merge' | 'strategic';
  readonly apiVersion: string;
  readonly kind: string;
  readonly object: Json;
  readonly patch: unknown;
}

/** Kinds with lists and maps that exercise the merge logic. */
const kinds = [
  'Pod',
  'Deployment',
  'Service',
  'ServiceAccount',
  'Node',
  'Ingress',
  'ConfigMap',
  'NetworkPolicy',
  'Namespace',
];
export const patchedKinds: readonly ResourceDefinition[] = createKindRegistry().definitions.filter(
  ({ kind, version, group }) => kinds.includes(kind) && version === 'v1' && group !== 'extensions',
);

const schemas = builtInSchemas();
const likely = 0.25;

function schemaOf({ schema }: Pick<ResourceDefinition, 'schema'>): Schema {
  return { $ref: schema };
}

/** Adds directives, nulls and element orders to a patch, in place. */
function direct(prng: Prng, patch: unknown, schema: Schema, key?: string): void {
  if (typeof patch !== 'object' || patch === null || Array.isArray(patch)) return;
  const fields = patch as Json;
  const own = schemas.resolve(schema);
  // Adds directives only to structs. In a map, a directive would be treated as an ordinary value.
  if (own.properties && prng.chance(0.04)) {
    fields.$patch = prng.pick(['replace', 'delete']);
    return;
  }
  for (const [name, value] of Object.entries(fields)) {
    const property = own.properties?.[name] ?? own.additionalProperties;
    if (!property || name === key) continue;
    if (prng.chance(0.08)) fields[name] = null;
    else if (Array.isArray(value)) directList(prng, fields, name, value, property);
    else direct(prng, value, property);
  }
  if (!own.properties) return;
  if (prng.chance(0.01)) fields.$patch = prng.pick(['merge', 'x']);
  if (prng.chance(0.04)) {
    fields.$retainKeys = prng.chance(0.8) ? Object.keys(fields).filter((key) => !key.startsWith('$')) : ['a'];
  }
}

function directList(prng: Prng, fields: Json, name: string, list: unknown[], schema: Schema): void {
  const resolved = schemas.resolve(schema);
  const key = schema['x-kubernetes-patch-merge-key'];
  for (const item of list) direct(prng, item, resolved.items ?? {}, key);
  if (key === undefined) {
    if (schema['x-kubernetes-patch-strategy'] !== 'merge') return;
    // Never add and remove the same item in one patch, because the result is unspecified.
    const others = ['a', 'b', 'c'].filter((word) => !list.includes(word) && prng.chance(0.6));
    if (prng.chance(0.2)) fields[`$deleteFromPrimitiveList/${name}`] = others;
    if (prng.chance(0.2)) fields[`$setElementOrder/${name}`] = prng.chance(0.8) ? [...new Set([...list, 'b'])] : ['c'];
    return;
  }
  const keys = list.map((item) => (item as Json)[key]).filter((value) => value !== undefined);
  if (prng.chance(0.15)) list.push({ [key]: prng.pick(['a', 'b', 80]), $patch: 'delete' });
  if (prng.chance(0.05)) list.push({ $patch: 'replace' });
  // Adds `$setElementOrder` only to a list without `$patch` directives. With both, the Go library's order depends on
  // how its slices grow.
  if (prng.chance(0.3) && !list.some((item) => (item as Json).$patch)) {
    const order = prng.chance(0.8) ? [...new Set(['b', ...keys, 'a'])] : keys.slice(1);
    fields[`$setElementOrder/${name}`] = order.map((value) => ({ [key]: value }));
  }
}

function pointers(value: unknown, at = ''): string[] {
  if (typeof value !== 'object' || value === null) return [at];
  return [
    at,
    ...Object.entries(value).flatMap(([key, inner]) => pointers(inner, `${at}/${key.replaceAll('/', '~1')}`)),
  ];
}

function operations(prng: Prng, object: Json): Json[] {
  // Leaves out the root, `apiVersion` and `kind`, which a patch must not change.
  const known = ['/metadata', ...pointers(object)].filter((pointer) => !['', '/apiVersion', '/kind'].includes(pointer));
  const place = (): string => {
    const pointer = prng.pick(known);
    const end = pointer.lastIndexOf('/');
    return prng.chance(0.7)
      ? pointer
      : `${pointer.slice(0, end)}/${prng.pick(['0', '-', '1', 'new', '5', '-1', '-2', 'a~1b'])}`;
  };
  return Array.from({ length: prng.integer(1, 4) }, () => {
    const op = prng.pick(['add', 'remove', 'replace', 'move', 'copy', 'test']);
    const path = place();
    if (op === 'remove') return { op, path };
    if (op === 'move' || op === 'copy') return { op, from: place(), path };
    return { op, path, value: prng.pick<unknown>(['a', 80, true, { a: 1 }, ['a'], {}]) };
  });
}

export const patches: Topic<PatchCase> = {
  name: 'patch',
  make(prng) {
    const definition = prng.pick(patchedKinds);
    const schema = schemaOf(definition);
    const type = prng.pick(['json', 'merge', 'strategic', 'strategic', 'strategic'] as const);
    const head = { apiVersion: apiVersionOf(definition), kind: definition.kind };
    const object = { ...head, ...(fittingValue(prng, schema, { likely }) as Json) };
    if (type === 'json') return { ...head, type, object, patch: operations(prng, object) };
    const patch = fittingValue(prng, schema, { likely }) as Json;
    if (type === 'merge') for (const name of Object.keys(patch)) if (prng.chance(0.1)) patch[name] = null;
    if (type === 'strategic') direct(prng, patch, schema);
    return { ...head, type, object, patch };
  },
  answer({ type, apiVersion, kind, object, patch }) {
    const definition = patchedKinds.find((one) => one.kind === kind && apiVersionOf(one) === apiVersion)!;
    const body = { value: patch, duplicates: [] };
    return withoutEmpty(patchObject(schemas, definition, type, object, body, { fieldValidation: 'Ignore' }));
  },
  opinion: (value, { apiVersion, kind }) => withoutEmpty(typedObject({ ...(value as Json), apiVersion, kind })),
};
