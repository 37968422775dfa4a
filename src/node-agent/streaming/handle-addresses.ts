/**
 * `POST /addresses`: receives another node's claims on load balancer addresses, and responds with this node's claims.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { bodyOf } from '../../lib/outgoing/index.ts';
import type { Claim } from '../../network/addresses/claims.ts';
import { maxClaimsBytes, parseClaims } from '../network/addresses/ask-node.ts';

/** @throws ApiError */
export async function handleAddresses(
  answer: ((claims: readonly Claim[]) => Claim[]) | undefined,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (!answer) throw new ApiError('NotFound', 'this node does not serve load balancer addresses');
  if (request.method !== 'POST') throw new ApiError('MethodNotAllowed', 'address claims must be sent with POST');
  const claims = answer(await claimsIn(request));
  response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify({ claims }));
}

async function claimsIn(request: IncomingMessage): Promise<Claim[]> {
  try {
    return parseClaims((await bodyOf(request, maxClaimsBytes)).toString());
  } catch (cause) {
    throw new ApiError('BadRequest', `invalid address claims: ${(cause as Error).message}`, undefined, { cause });
  }
}
