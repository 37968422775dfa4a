/** Omits counts that are zero, as Kubernetes does, so that a planned status compares equal to the stored one. */
export function withoutZeros<T extends object>(counts: T): T {
  return Object.fromEntries(Object.entries(counts).filter(([, count]) => count !== 0)) as T;
}
