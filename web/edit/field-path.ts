/**
 * Formats a field path in the server's notation: `spec.containers[0].image`, `metadata.labels[app.kubernetes.io/name]`.
 */

export function fieldPath(path: readonly (string | number)[]): string {
  return path
    .map((part, index) => (/^[A-Za-z][\w-]*$/.test(String(part)) ? `${index > 0 ? '.' : ''}${part}` : `[${part}]`))
    .join('');
}

export function parseFieldPath(field: string): string[] {
  return [...field.matchAll(/\[([^\]]*)\]|[^.[\]]+/g)].map(([whole, inner]) => inner ?? whole);
}
