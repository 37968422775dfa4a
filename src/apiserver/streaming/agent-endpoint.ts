/** Finds the address of a node's agent. */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';

const defaultAgentPort = 10250;

export interface AgentEndpoint {
  readonly nodeName: string;
  readonly host: string;
  readonly port: number;
}

/** Reads a node from this replica. Rejects with an ApiError `NotFound` if it does not exist. */
export type FindNode = (name: string) => Promise<Node>;

/**
 * @throws ApiError `BadRequest` for an unscheduled pod, `ServiceUnavailable` if its node is missing or has no address
 */
export async function agentEndpoint(pod: Pod, findNode: FindNode): Promise<AgentEndpoint> {
  const nodeName = pod.spec?.nodeName;
  if (!nodeName) throw new ApiError('BadRequest', `pod ${pod.metadata?.name ?? ''} does not have a host assigned`);
  const node = await findNode(nodeName).catch((error: unknown) => {
    if (isReason(error, 'NotFound')) {
      throw new ApiError(
        'ServiceUnavailable',
        `node "${nodeName}" of pod "${pod.metadata?.name ?? ''}" does not exist`,
        undefined,
        {
          cause: error,
        },
      );
    }
    throw error;
  });
  return nodeEndpoint(node, nodeName);
}

/** @throws ApiError `ServiceUnavailable` if the node has neither an InternalIP nor a Hostname address */
export function nodeEndpoint(node: Node, nodeName: string): AgentEndpoint {
  const addresses = node.status?.addresses ?? [];
  const address =
    addresses.find((candidate) => candidate.type === 'InternalIP') ??
    addresses.find((candidate) => candidate.type === 'Hostname');
  if (!address)
    throw new ApiError(
      'ServiceUnavailable',
      `node "${nodeName}" has not reported an address of type InternalIP or Hostname`,
    );
  return {
    nodeName,
    host: address.address,
    port: node.status?.daemonEndpoints?.kubeletEndpoint?.Port || defaultAgentPort,
  };
}
