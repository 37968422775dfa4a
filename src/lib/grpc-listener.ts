/** @deprecated A released import path. Use src/lib/grpc/listener.ts. */
export * from './grpc/listener.ts';
