/** `metav1.Time`: RFC 3339 in whole seconds. */
export function timestamp(nowMs: number): string {
  return new Date(nowMs).toISOString().replace(/\.\d+Z$/, 'Z');
}

/** Undefined for an empty list. `Math.min(...waits)` overflows the stack on a long one. */
export function shortest(waits: readonly number[]): number | undefined {
  return waits.length > 0 ? waits.reduce((a, b) => Math.min(a, b)) : undefined;
}
