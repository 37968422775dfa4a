import { canonicalJson, sortedKeys } from './canonical-json.ts';

/**
 * Returns what parsing the canonical JSON of `value` would return, without serializing it: sorted members and no
 * undefined values. Parts that are identical by reference in `known`, a previously decoded value, are reused.
 */
export function storedValue<T>(value: T, known?: unknown): T {
  return stored(value, known) as T;
}

function stored(value: unknown, known: unknown): unknown {
  if (value === known || value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) {
    const items: readonly unknown[] = Array.isArray(known) ? known : [];
    return value.map((item: unknown, index) => (item === undefined ? null : stored(item, items[index])));
  }
  const record = value as Readonly<Record<string, unknown>>;
  const before = (known !== null && typeof known === 'object' ? known : {}) as Readonly<Record<string, unknown>>;
  const result: Record<string, unknown> = {};
  for (const key of sortedKeys(record)) {
    const inner = record[key];
    if (inner === undefined) continue;
    // Assigning `__proto__` would set the prototype, so fall back to parsing.
    if (key === '__proto__') return JSON.parse(canonicalJson(value));
    result[key] = stored(inner, before[key]);
  }
  return result;
}
