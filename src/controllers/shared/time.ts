/** Formats the time as a `metav1.Time`: RFC 3339 in whole seconds. */
export function timestamp(nowMs: number): string {
  return new Date(nowMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/**
 * Returns the minimum, or undefined for an empty list. `Math.min(...waits)` would overflow the stack on a long list.
 */
export function shortest(waits: readonly number[]): number | undefined {
  return waits.length > 0 ? waits.reduce((a, b) => Math.min(a, b)) : undefined;
}
