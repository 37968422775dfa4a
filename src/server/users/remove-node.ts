/** Removes a node that cannot run `trimast leave`, because it is dead or no longer under the operator's control. */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { Revocations } from '../../apiserver/authentication/revocations.ts';
import { closeAfterMs } from '../../apiserver/gate/index.ts';
import { identities } from '../../apiserver/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';

const maxNameLength = 253;

/**
 * Revokes the node's certificate and deletes its Node object. Without `force`, it refuses a node that is Ready or whose
 * Node object is gone.
 * @throws ApiError
 */
export async function removeNode(
  client: ApiClient,
  revocations: Pick<Revocations, 'revoke'>,
  name: string,
  force: boolean,
): Promise<void> {
  if (name.length > maxNameLength || !/^[a-z0-9][a-z0-9.-]*$/.test(name))
    throw new ApiError('BadRequest', `"${name}" is not a valid node name`);
  const node = await client.get<Node>(resources.nodes, { name }).catch(unlessNotFound);
  if (!node && !force)
    throw new ApiError('NotFound', `there is no node "${name}". If its Node object was deleted, add --force`);
  if (node?.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') && !force)
    throw new ApiError(
      'Conflict',
      `node "${name}" is Ready: run "trimast leave" on it, or add --force to revoke its access at once and leave its pods running`,
    );
  await revocations.revoke(identities.nodeUserPrefix + name);
  // Allows time for the agent's session to close, because the agent would otherwise register the Node again.
  await sleep(2 * closeAfterMs);
  await client.delete(resources.nodes, { name }).catch(unlessNotFound);
}

function unlessNotFound(error: unknown): undefined {
  if (isReason(error, 'NotFound')) return undefined;
  throw error;
}
