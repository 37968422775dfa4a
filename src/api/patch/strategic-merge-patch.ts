/**
 * Kubernetes strategic merge patch. It works like a merge patch, but lists that the schema marks `merge` are merged by
 * key (objects) or as sets (scalars). It supports these directives:
 *
 *   $patch: replace | delete                  on an object, or on an element of a list merged by key
 *   $retainKeys: [a, b]                       keeps only these members of the object
 *   $deleteFromPrimitiveList/NAME: [x]        removes scalars from list NAME
 *   $setElementOrder/NAME: [{name: a}, …]     order of list NAME after the merge
 */
import { jsonKind } from '../schema/go-type.ts';
import type { Schema, SchemaSet } from '../schema/schema.ts';
import { ApiError } from '../status.ts';
import { isRecord, setOwn } from './merge-patch.ts';
import { patchDirective, takeApart } from './strategic-directives.ts';
import { agreesWithOrder, orderElements } from './strategic-order.ts';

type Json = Record<string, unknown>;

/**
 * Returns `target` with `patch` applied according to the schema named `definition`, without mutating either. The result
 * may share parts with both inputs.
 *
 * @throws ApiError BadRequest for a malformed patch, Invalid if the patch contradicts its own `$retainKeys`.
 */
export function applyStrategicMergePatch(
  schemas: SchemaSet,
  definition: string,
  target: unknown,
  patch: unknown,
): unknown {
  if (!isRecord(patch)) {
    throw new ApiError(
      'BadRequest',
      `json: cannot unmarshal ${jsonKind(patch)} into Go value of type map[string]interface {}`,
    );
  }
  return mergeObject(schemas, schemas.get(definition), isRecord(target) ? target : {}, patch);
}

function mergeObject(schemas: SchemaSet, schema: Schema | undefined, target: Json, patch: Json): Json {
  const parts = takeApart(patch);
  switch (parts.directive) {
    case undefined:
      break;
    case 'replace':
      return plainObject(patch, true);
    case 'delete':
      return {};
    default:
      throw unknownDirective(parts.directive);
  }
  const result = retainKeys(target, parts.retainKeys, parts.values);
  for (const [name, removed] of parts.deletions) {
    if (!Array.isArray(removed)) throw new ApiError('BadRequest', `$deleteFromPrimitiveList/${name} must be a list`);
    const list = own(result, name);
    if (Array.isArray(list))
      setOwn(
        result,
        name,
        list.filter((item) => !removed.includes(item)),
      );
  }
  for (const [name, value] of parts.values) {
    if (value === null) {
      delete result[name];
      continue;
    }
    const merged = mergeValue(schemas, memberSchema(schemas, schema, name), own(result, name), value, name);
    if (merged === undefined) delete result[name];
    else setOwn(result, name, merged);
  }
  for (const [name, order] of parts.orders) {
    if (!Array.isArray(order)) throw new ApiError('BadRequest', `$setElementOrder/${name} must be a list`);
    const key = mergeKey(memberSchema(schemas, schema, name));
    const given = parts.values.get(name);
    const kept = Array.isArray(given)
      ? given.filter((item) => !isRecord(item) || item[patchDirective] === undefined)
      : [];
    if (order.length > 0 && !agreesWithOrder(kept, order, key)) {
      throw new ApiError('BadRequest', `the order of list ${name} in the patch doesn't match its $setElementOrder`);
    }
    const list = own(result, name);
    if (!Array.isArray(list)) continue;
    const before = own(target, name);
    setOwn(result, name, orderElements(list, order, Array.isArray(before) ? before : [], key));
  }
  return result;
}

/**
 * Returns the merged value. Returns undefined, which omits the field, if the patch has a `$patch` directive but no
 * target to apply it to.
 */
function mergeValue(
  schemas: SchemaSet,
  schema: Schema | undefined,
  target: unknown,
  patch: unknown,
  name: string,
): unknown {
  if (isRecord(patch)) {
    const strategies = patchStrategies(schema);
    if (!isRecord(target)) return plainValue(patch);
    if (strategies.includes('replace')) return plainObject(patch, true);
    return mergeObject(schemas, schema && schemas.resolve(schema), target, patch);
  }
  if (Array.isArray(patch)) {
    if (!Array.isArray(target)) return plainValue(patch);
    return patchStrategies(schema).includes('merge')
      ? mergeList(schemas, schema!, target, patch, name)
      : patch.map(undirected);
  }
  return patch;
}

function mergeList(schemas: SchemaSet, schema: Schema, target: unknown[], patch: unknown[], name: string): unknown[] {
  const key = mergeKey(schema);
  if (key === undefined) return orderElements([...new Set([...target, ...patch])], patch, target, undefined);
  const elements: Json[] = [];
  let result = [...target];
  let replaces = false;
  for (const element of patch) {
    if (!isRecord(element))
      throw new ApiError('BadRequest', `an element of list ${name} in the patch is not an object`);
    const directive = element[patchDirective];
    if (directive === undefined) elements.push(element);
    // An element with `$patch: replace` makes the patch replace the whole list.
    else if (directive === 'replace') replaces = true;
    else if (directive === 'delete') {
      const id = keyOf(element, key, name);
      result = result.filter((other) => !isRecord(other) || other[key] !== id);
    } else throw unknownDirective(directive);
  }
  if (replaces) {
    const plain = elements.map((element) => plainObject(element, true));
    return orderElements(plain, elements, [], key);
  }
  const before = [...result];
  const items = schema.items && schemas.resolve(schema.items);
  for (const element of elements) {
    const id = keyOf(element, key, name);
    const index = result.findIndex((other) => isRecord(other) && other[key] === id);
    if (index < 0) result.push(plainObject(element, true));
    else result[index] = mergeObject(schemas, items, result[index] as Json, element);
  }
  // As in Kubernetes, the elements that the patch names follow the patch's order. An added element comes first, or
  // directly after the element that precedes it in the patch.
  return orderElements(result, elements, before, key);
}

function keyOf(element: Json, key: string, list: string): unknown {
  const id = element[key];
  if (id !== undefined) return id;
  throw new ApiError(
    'BadRequest',
    `an element of list ${list} in the patch does not contain the merge key ${JSON.stringify(key)}`,
  );
}

function unknownDirective(directive: unknown): ApiError {
  return new ApiError('BadRequest', `unknown ${patchDirective} directive ${JSON.stringify(directive)}`);
}

function retainKeys(target: Json, keys: unknown, values: ReadonlyMap<string, unknown>): Json {
  if (keys === undefined) return { ...target };
  if (!Array.isArray(keys)) throw new ApiError('BadRequest', '$retainKeys must be a list');
  for (const [name, value] of values) {
    if (value !== null && !keys.includes(name)) {
      throw new ApiError('Invalid', `the patch sets ${JSON.stringify(name)}, which its $retainKeys does not list`);
    }
  }
  return Object.fromEntries(Object.entries(target).filter(([name]) => keys.includes(name)));
}

/**
 * Copies a patch object without directives and nulls. Nested objects that carry a `$patch` directive are dropped unless
 * `wholly` is set.
 */
function plainObject(patch: Json, wholly: boolean): Json {
  const result: Json = {};
  for (const [name, value] of takeApart(patch).values) {
    const plain = value === null ? undefined : wholly ? undirected(value) : plainValue(value);
    if (plain !== undefined) setOwn(result, name, plain);
  }
  return result;
}

function undirected(value: unknown): unknown {
  if (isRecord(value)) return plainObject(value, true);
  return Array.isArray(value) ? value.map(undirected) : value;
}

/**
 * Converts a patch value that has no target to merge with. Returns undefined for an object with a `$patch` directive.
 */
function plainValue(value: unknown): unknown {
  if (isRecord(value)) return value[patchDirective] === undefined ? plainObject(value, false) : undefined;
  return Array.isArray(value) ? value.map(plainValue).filter((item) => item !== undefined) : value;
}

function memberSchema(schemas: SchemaSet, schema: Schema | undefined, name: string): Schema | undefined {
  if (schema === undefined) return undefined;
  const { properties, additionalProperties } = schemas.resolve(schema);
  if (properties) return Object.hasOwn(properties, name) ? properties[name] : undefined;
  return additionalProperties;
}

function patchStrategies(schema: Schema | undefined): readonly string[] {
  return schema?.['x-kubernetes-patch-strategy']?.split(',') ?? [];
}

function mergeKey(schema: Schema | undefined): string | undefined {
  return schema?.['x-kubernetes-patch-merge-key'];
}

function own(object: Json, name: string): unknown {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}
