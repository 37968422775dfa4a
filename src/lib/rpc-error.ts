/** @deprecated A released import path. Use src/lib/grpc/rpc-error.ts. */
export * from './grpc/rpc-error.ts';
