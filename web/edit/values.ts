/** Helpers that compare JSON values and identify list items. */

export type JsonRecord = Readonly<Record<string, unknown>>;

export function isRecord(value: unknown): value is JsonRecord {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Deep equality that ignores the order of an object's keys. */
export function sameValue(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, index) => sameValue(item, b[index]));
  if (!isRecord(a) || !isRecord(b)) return false;
  const names = Object.keys(a);
  return (
    names.length === Object.keys(b).length &&
    names.every((name) => Object.hasOwn(b, name) && sameValue(a[name], b[name]))
  );
}

/** Fields that commonly identify list items in Kubernetes objects, in the order in which they are tried. */
const itemKeys = [
  'name',
  'uid',
  'mountPath',
  'devicePath',
  'type',
  'key',
  'topologyKey',
  'ip',
  'containerPort',
  'port',
];

/**
 * Returns the first of `itemKeys` that uniquely identifies every item in each list. If there is none, callers treat a
 * list as one value.
 */
export function itemKey(lists: readonly (readonly unknown[])[]): string | undefined {
  return itemKeys.find((key) =>
    lists.every((list) => {
      const values = new Set(list.map((item) => (isRecord(item) ? item[key] : undefined)));
      return values.size === list.length && [...values].every((value) => ['string', 'number'].includes(typeof value));
    }),
  );
}
