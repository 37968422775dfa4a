/** A client that queries another master for node heartbeats. */
import type * as grpc from '@grpc/grpc-js';
import { DispatcherService } from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { GrpcClient } from '../lib/grpc/service.ts';
import { peerTimeoutMs } from './limits.ts';

export interface LastSeenPeer {
  readonly name: string;
  /**
   * Returns the age of each of `nodes` on that master, as `LastSeen.ageMs` computes it, or -1 for a node that it has
   * never heard. Rejects if the call fails or times out.
   */
  lastSeen(nodes: readonly string[], signal: AbortSignal): Promise<number[]>;
  close(): void;
}

/** Creates a client for the master at `address`. `credentials` carry this master's certificate. */
export function createLastSeenPeer(name: string, address: string, credentials: grpc.ChannelCredentials): LastSeenPeer {
  const client = new GrpcClient(DispatcherService, address, credentials);
  return {
    name,
    async lastSeen(nodes, signal) {
      const request = { nodes: [...nodes] };
      const deadline = Date.now() + peerTimeoutMs;
      const response = await client.unary(DispatcherService.method.lastSeen, request, { signal, deadline });
      return response.ageMs.map(Number);
    },
    close: () => client.close(),
  };
}
