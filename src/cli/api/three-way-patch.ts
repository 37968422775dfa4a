/**
 * Computes the patch of a client-side apply as kubectl does, from the last applied, the desired and the live object.
 * Fields that are no longer applied are removed, and fields that others set stay. With a schema, the result is a
 * strategic merge patch, so the server merges lists and concurrent additions survive. Without one, it is a JSON merge
 * patch. Pure.
 */
import { isDeepStrictEqual } from 'node:util';
import { isRecord, setOwn } from '../../api/patch/merge-patch.ts';
import { builtInSchemas, type Schema } from '../../api/schema/schema.ts';

type JsonObject = Record<string, unknown>;

/** Returns an empty patch when there is nothing to change. */
export function threeWayPatch(last: unknown, wanted: JsonObject, live: JsonObject, schema?: Schema): JsonObject {
  const applied = isRecord(last) ? last : {};
  const patch: JsonObject = {};
  for (const key of Object.keys(applied)) {
    if (!Object.hasOwn(wanted, key) && Object.hasOwn(live, key)) setOwn(patch, key, null);
  }
  for (const [key, value] of Object.entries(wanted)) {
    const [before, current] = [own(applied, key), own(live, key)];
    if (isDeepStrictEqual(value, current ?? null) && isDeepStrictEqual(value, before ?? value)) continue;
    const field = fieldSchema(schema, key);
    if (isRecord(value) && isRecord(current) && !hasStrategy(field, 'replace')) {
      const nested = objectPatch(before, value, current, field, hasStrategy(field, 'retainKeys'));
      if (nested) setOwn(patch, key, nested);
    } else if (Array.isArray(value) && Array.isArray(current) && field && hasStrategy(field, 'merge'))
      Object.assign(patch, listPatch(key, Array.isArray(before) ? before : [], value, current, field));
    else if (!isDeepStrictEqual(value, current ?? null)) setOwn(patch, key, value);
  }
  return patch;
}

/** `isUnion` means that only one alternative may be set, as in a volume's source, so all other keys are removed. */
function objectPatch(
  last: unknown,
  wanted: JsonObject,
  live: JsonObject,
  schema: Schema | undefined,
  isUnion: boolean,
) {
  const patch = threeWayPatch(last, wanted, live, schema);
  const kept = Object.keys(wanted).filter((key) => wanted[key] !== null);
  const differs = Object.keys(patch).length > 0;
  if (isUnion && kept.length > 0 && (differs || Object.keys(live).some((key) => !Object.hasOwn(wanted, key))))
    return { ...patch, $retainKeys: kept };
  return differs ? patch : undefined;
}

/** Returns the keys that the list `name` contributes to its parent's patch. */
function listPatch(name: string, last: unknown[], wanted: unknown[], live: unknown[], schema: Schema): JsonObject {
  const key = schema['x-kubernetes-patch-merge-key'];
  const idOf = (item: unknown) => (key !== undefined && isRecord(item) ? item[key] : item);
  const byId = (items: unknown[]) => new Map(items.map((item) => [idOf(item), item]));
  const [lastItems, wantedItems, liveItems] = [byId(last), byId(wanted), byId(live)];
  // Replaces the whole list if a merge key occurs twice, as when one port number serves TCP and UDP. Merging by key
  // would lose one of the items.
  if (key !== undefined && (wantedItems.size < wanted.length || liveItems.size < live.length))
    return { [name]: [...wanted, { $patch: 'replace' }] };
  const removed = [...lastItems.keys()].filter((id) => !wantedItems.has(id) && liveItems.has(id));
  const changes = [...wantedItems].flatMap(([id, item]) => {
    const current = liveItems.get(id);
    if (current === undefined) return [item];
    if (key === undefined || !isRecord(item) || !isRecord(current)) return [];
    const patch = objectPatch(lastItems.get(id), item, current, schema.items, hasStrategy(schema, 'retainKeys'));
    return patch ? [{ ...patch, [key]: id }] : [];
  });
  const order = [...wantedItems.keys()];
  const isInOrder = isDeepStrictEqual(
    order,
    [...liveItems.keys()].filter((id) => wantedItems.has(id)),
  );
  if (changes.length === 0 && removed.length === 0 && isInOrder) return {};
  if (key !== undefined) changes.push(...removed.map((id) => ({ [key]: id, $patch: 'delete' })));
  return {
    ...(changes.length > 0 && { [name]: changes }),
    ...(key === undefined && removed.length > 0 && { [`$deleteFromPrimitiveList/${name}`]: removed }),
    ...(order.length > 0 && { [`$setElementOrder/${name}`]: order.map((id) => (key ? { [key]: id } : id)) }),
  };
}

function fieldSchema(schema: Schema | undefined, name: string): Schema | undefined {
  if (!schema) return undefined;
  const { properties, additionalProperties } = builtInSchemas().resolve(schema);
  return properties ? own(properties, name) : additionalProperties;
}

function hasStrategy(schema: Schema | undefined, strategy: string): boolean {
  return schema?.['x-kubernetes-patch-strategy']?.split(',').includes(strategy) ?? false;
}

function own<T>(object: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined;
}
