/** Spreads bursts of writes over turns of the event loop. Fairness limits only HTTP requests; controllers and agents can start thousands of writes at once. */
import type { ResourceDefinition } from '../api/definition.ts';
import { turnQueue } from '../lib/async/turn-queue.ts';
import { identities, type RequestContext } from './types.ts';

/** Undefined: now. Each user is a flow. Nodes share one per resource, or a thousand of them would crowd out everybody else. */
export function writeTurn({ user }: RequestContext, { resource }: ResourceDefinition): Promise<void> | undefined {
  const isNode = user.name.startsWith(identities.nodeUserPrefix);
  return turnQueue.enter(isNode ? `nodes writing ${resource}` : `user ${user.name}`);
}
