/** Thrown for a broken invariant, which is a bug and not a condition that callers should handle. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Checks an invariant, also in production. `details` holds the values needed to debug the crash.
 *
 * @throws AssertionError when `condition` is false.
 */
export function assert(condition: unknown, message: string, details?: Record<string, unknown>): asserts condition {
  if (condition) return;
  throw new AssertionError(details ? `${message}: ${JSON.stringify(details)}` : message);
}

/** For the default branch of a switch over a union: the compiler proves that it cannot be reached. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
