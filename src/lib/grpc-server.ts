/** @deprecated A released import path. Use src/lib/grpc/server.ts. */
export * from './grpc/server.ts';
