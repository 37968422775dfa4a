/**
 * What `apply` sends: a JSON merge patch (RFC 7386) from what was applied last, what is applied now and what the server has. Fields that
 * were applied and are not any more are removed; fields that others own stay; lists with a merge key in their schema are
 * merged item by item, and other lists are replaced.
 */
import { isDeepStrictEqual } from 'node:util';
import { applyMergePatch } from '../../api/patch/merge-patch.ts';
import { builtInSchemas, type Schema } from '../../api/schema/schema.ts';

type Json = unknown;
type JsonObject = Record<string, Json>;

/** kubectl's own annotation, so that the two can take turns. */
export const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** Undefined when there is nothing to change. */
export function applyPatch(last: Json, wanted: JsonObject, live: JsonObject, schema?: Schema): JsonObject | undefined {
  const patch: JsonObject = {};
  for (const [key, value] of Object.entries(wanted)) {
    const current = live[key];
    const before = isObject(last) ? last[key] : undefined;
    const member = schema && builtInSchemas().resolve(schema).properties?.[key];
    if (isObject(value) && isObject(current)) {
      const nested = applyPatch(before, value, current, member);
      if (nested) patch[key] = nested;
    } else if (Array.isArray(value) && Array.isArray(current)) {
      const list = applyList(Array.isArray(before) ? before : value, value, current, member);
      if (!isDeepStrictEqual(list, current)) patch[key] = list;
    } else if (!equals(value, current)) patch[key] = value;
  }
  if (isObject(last)) {
    for (const key of Object.keys(last)) if (!(key in wanted) && key in live) patch[key] = null;
  }
  return Object.keys(patch).length > 0 ? patch : undefined;
}

function applyList(last: Json[], wanted: Json[], live: Json[], schema: Schema | undefined): Json[] {
  const key = schema?.['x-kubernetes-patch-merge-key'];
  const idOf = (item: Json) => (key !== undefined && isObject(item) ? item[key] : undefined);
  const byId = (items: Json[]) => new Map(items.map((item) => [idOf(item), item as JsonObject]));
  const [lastItems, wantedItems, liveItems] = [byId(last), byId(wanted), byId(live)];
  // Keys repeat where one port number serves TCP and UDP.
  if (key === undefined || wantedItems.size < wanted.length || liveItems.size < live.length)
    return isDeepStrictEqual(last, wanted) && equals(wanted, live) ? live : wanted;
  const merged = [...wantedItems].map(([id, item]): Json => {
    const current = liveItems.get(id);
    const patch = current && applyPatch(lastItems.get(id), item, current, schema?.items);
    if (!patch) return current ?? item;
    // Such an item has one of several alternatives, as a volume has one source.
    return schema?.['x-kubernetes-patch-strategy']?.includes('retainKeys') ? item : applyMergePatch(current, patch);
  });
  for (const [index, item] of live.entries())
    if (!wantedItems.has(idOf(item)) && !lastItems.has(idOf(item))) merged.splice(index, 0, item);
  return merged;
}

function isObject(value: Json): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** A list is as wanted when each item has at least what is wanted of it: the server adds defaults. */
function equals(wanted: Json, live: Json): boolean {
  if (Array.isArray(wanted)) {
    return Array.isArray(live) && wanted.length === live.length && wanted.every((item, i) => equals(item, live[i]));
  }
  if (isObject(wanted)) {
    return isObject(live) && Object.entries(wanted).every(([key, value]) => equals(value, live[key]));
  }
  return wanted === live;
}
