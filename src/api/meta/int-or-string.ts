/** `IntOrString`: a number, a percentage (`25%`), or, for ports, a name. */

const percentPattern = /^(\d+)%$/;

/** Returns the number before `%`, or undefined if the text is not a percentage. */
export function parsePercent(text: string): number | undefined {
  const match = percentPattern.exec(text);
  return match ? Number(match[1]) : undefined;
}

/**
 * Returns a number unchanged, and resolves a percentage against `total`, rounding as `roundUp` says. Returns undefined
 * for a string that is not a percentage.
 */
export function scaledValue(value: string | number, total: number, roundUp: boolean): number | undefined {
  if (typeof value === 'number') return value;
  const percent = parsePercent(value);
  if (percent === undefined) return undefined;
  const share = (percent * total) / 100;
  return roundUp ? Math.ceil(share) : Math.floor(share);
}

/**
 * Returns how many pods a rolling update may have above and below `replicas`. If both would be zero, one pod may be
 * unavailable, so that the rollout can progress.
 */
export function rollingUpdateBounds(
  maxSurge: string | number | undefined,
  maxUnavailable: string | number | undefined,
  replicas: number,
): { readonly surge: number; readonly unavailable: number } {
  const surge = scaledValue(maxSurge ?? 0, replicas, true) ?? 0;
  const unavailable = scaledValue(maxUnavailable ?? 0, replicas, false) ?? 0;
  return surge === 0 && unavailable === 0 ? { surge, unavailable: 1 } : { surge, unavailable };
}

/** Whether the value is absent, 0 or `0%`. */
export function isZeroShare(value: string | number | undefined): boolean {
  return value === undefined || value === 0 || (typeof value === 'string' && parsePercent(value) === 0);
}
