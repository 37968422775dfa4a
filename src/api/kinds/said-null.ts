/**
 * Sets absent or empty fields to null, in place. Kubernetes serializes list and pointer fields without `omitempty` as
 * null, and some clients rely on these fields being present.
 */
export function sayNull<T extends object>(object: T | undefined, ...fields: readonly (keyof T)[]): void {
  if (!object) return;
  for (const field of fields) {
    const value = object[field];
    if (value === undefined || (Array.isArray(value) && value.length === 0)) object[field] = null as never;
  }
}
