import * as grpc from '@grpc/grpc-js';
import { http2SessionLimits } from '../http/http2-limits.ts';

/** Disables channelz, because Trimast does not use its statistics for each connection, call and message. */
export const withoutChannelz = { 'grpc.enable_channelz': 0 } as const;

/** Creates a grpc-js server with raised HTTP/2 limits, so that it does not close the connections of busy clients. */
export function createGrpcServer(options: grpc.ServerOptions): grpc.Server {
  const server = new grpc.Server({ ...withoutChannelz, ...options });
  // grpc-js has no options for these limits, but passes this object to node:http2.
  const { commonServerOptions } = server as unknown as { commonServerOptions: object };
  // Keep grpc-js's own values, including its unlimited maxSessionMemory.
  Object.assign(commonServerOptions, { ...http2SessionLimits, ...commonServerOptions });
  return server;
}
