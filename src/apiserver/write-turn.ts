/**
 * Spreads bursts of writes over turns of the event loop, because controllers and agents can start thousands of writes
 * at once.
 */
import type { ResourceDefinition } from '../api/definition.ts';
import { turnQueue } from '../lib/async/turn-queue.ts';
import { identities, type RequestContext } from './types.ts';

/**
 * Returns a promise to await before writing, or undefined if the write may proceed now. Writes are queued fairly per
 * user. All nodes count as one user per resource, so that a thousand nodes cannot crowd out other users.
 */
export function writeTurn(
  { user }: RequestContext,
  { resource }: ResourceDefinition,
  cost = 1,
): Promise<void> | undefined {
  const isNode = user.name.startsWith(identities.nodeUserPrefix);
  return turnQueue.enter(isNode ? `nodes writing ${resource}` : `user ${user.name}`, cost);
}

/** The writes of a bulk request are cheap, so this many enter the queue together. */
const bulkPart = 64;

/** Each write succeeds or fails independently, and none waits for an earlier one to commit. */
export async function writeInTurns<T, R>(
  context: RequestContext,
  definition: ResourceDefinition,
  items: readonly T[],
  write: (item: T) => Promise<R>,
): Promise<PromiseSettledResult<R>[]> {
  const parts: Promise<PromiseSettledResult<R>[]>[] = [];
  for (let at = 0; at < items.length; at += bulkPart) {
    const part = items.slice(at, at + bulkPart);
    await writeTurn(context, definition, part.length);
    parts.push(Promise.allSettled(part.map(write)));
  }
  return (await Promise.all(parts)).flat();
}
