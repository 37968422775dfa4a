/**
 * Sets the given fields to null, in place, if they are absent or empty lists. Kubernetes serializes an unset list or
 * pointer field as null if it lacks `omitempty`, and some clients rely on these fields being present.
 */
export function sayNull<T extends object>(object: T | undefined, ...fields: readonly (keyof T)[]): void {
  if (!object) return;
  for (const field of fields) {
    const value = object[field];
    if (value === undefined || (Array.isArray(value) && value.length === 0)) object[field] = null as never;
  }
}
