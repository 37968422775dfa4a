/** Calls CSI drivers through the agents of their nodes, authenticated with this master's certificate. */
import { buffer } from 'node:stream/consumers';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type { Node } from '../api/generated/types/core-v1.ts';
import { ApiError } from '../api/status.ts';
import { nodeEndpoint } from '../apiserver/streaming/agent-endpoint.ts';
import type { AgentClient } from '../apiserver/streaming/index.ts';
import type { CallDriver } from '../controllers/index.ts';
import { RpcError } from '../lib/grpc/rpc-error.ts';

/** Longer than the agent's own timeout. */
const answerTimeoutMs = 130_000;

export interface DriverCallerOptions {
  readonly agents: Pick<AgentClient, 'get'>;
  /**
   * Returns the Node with this name.
   * @throws ApiError NotFound
   */
  readonly findNode: (name: string) => Promise<Node>;
}

export function driverCaller({ agents, findNode }: DriverCallerOptions): CallDriver {
  return async ({ node, driver }, method, request) => {
    const endpoint = nodeEndpoint(await findNode(node), node);
    const response = await agents.get(endpoint, {
      method: 'POST',
      path: `/csi/${encodeURIComponent(driver)}/${method.parent.typeName}/${method.name}`,
      headers: { 'content-type': 'application/x-protobuf' },
      body: toBinary(method.input, create(method.input, request)),
      signal: AbortSignal.timeout(answerTimeoutMs),
    });
    const body = await buffer(response);
    const { 'grpc-status': code = '', 'grpc-message': message = '' } = response.headers;
    if (code === '0') return fromBinary(method.output, body);
    if (code === '')
      throw new ApiError('InternalError', `the agent of node "${node}" does not support calls to CSI drivers`);
    throw new RpcError(Number(code), decodeURIComponent(String(message)));
  };
}
