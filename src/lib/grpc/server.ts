import * as grpc from '@grpc/grpc-js';
import { http2SessionLimits } from '../http/http2-limits.ts';

/** Statistics of each connection, call and message, which nobody reads here. */
export const withoutChannelz = { 'grpc.enable_channelz': 0 } as const;

/** A grpc-js server that keeps the connections of busy clients. */
export function createGrpcServer(options: grpc.ServerOptions): grpc.Server {
  const server = new grpc.Server({ ...withoutChannelz, ...options });
  // grpc-js has no option for these, but hands this object to node:http2.
  const { commonServerOptions } = server as unknown as { commonServerOptions: object };
  // Its own maxSessionMemory is without a limit.
  Object.assign(commonServerOptions, { ...http2SessionLimits, ...commonServerOptions });
  return server;
}
