/**
 * Decides whether a node may keep using volumes that would move if it were lost (src/volume-lease). Any master may
 * respond, but only from a linearizable read that starts after the request arrived.
 */
import type { Node } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { resources } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';
import { answerAsk } from '../volume-lease/answer.ts';

interface Ask {
  readonly askedMs: bigint;
  readonly epoch: string;
}

/** @throws ApiError if no quorum responds in time */
export async function readLease(client: ApiClient, name: string, { askedMs, epoch }: Ask) {
  const node = await client.get<Node>(resources.nodes, { name }).catch((error: unknown) => {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  });
  return { ...answerAsk({ askedMs: Number(askedMs), epoch }, node), askedMs };
}
