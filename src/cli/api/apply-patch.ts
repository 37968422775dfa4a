/**
 * Computes a JSON merge patch (RFC 7386) from the last applied, the desired and the live object. Lists are replaced
 * whole. This module is kept because earlier releases export it; `trimast apply` uses `three-way-patch.ts`.
 */

type Json = unknown;
type JsonObject = Record<string, Json>;

/** kubectl's annotation, so that both tools can apply the same object. */
export const lastAppliedAnnotation = 'kubectl.kubernetes.io/last-applied-configuration';

/** Returns undefined when there is nothing to change. */
export function applyPatch(last: Json, wanted: JsonObject, live: JsonObject): JsonObject | undefined {
  const patch: JsonObject = {};
  for (const [key, value] of Object.entries(wanted)) {
    const current = live[key];
    const before = isObject(last) ? last[key] : undefined;
    if (isObject(value) && isObject(current)) {
      const nested = applyPatch(before, value, current);
      if (nested) patch[key] = nested;
    } else if (!equals(value, current)) patch[key] = value;
  }
  if (isObject(last)) {
    for (const key of Object.keys(last)) if (!(key in wanted) && key in live) patch[key] = null;
  }
  return Object.keys(patch).length > 0 ? patch : undefined;
}

function isObject(value: Json): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Whether `live` contains everything in `wanted`. Extra fields are ignored, because the server adds defaults. */
function equals(wanted: Json, live: Json): boolean {
  if (Array.isArray(wanted)) {
    return Array.isArray(live) && wanted.length === live.length && wanted.every((item, i) => equals(item, live[i]));
  }
  if (isObject(wanted)) {
    return isObject(live) && Object.entries(wanted).every(([key, value]) => equals(value, live[key]));
  }
  return wanted === live;
}
