/** A deep copy of a JSON value. Several times faster than `structuredClone`, and strings are not duplicated. */
export function copyJson<T>(value: T): T {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(copyJson) as T;
  // Spreading copies a `__proto__` key as an ordinary property.
  const copy: Record<string, unknown> = { ...(value as object) };
  for (const key in copy) {
    const inner = copy[key];
    if (typeof inner === 'object') copy[key] = copyJson(inner);
  }
  return copy as T;
}
