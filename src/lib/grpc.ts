/** @deprecated A released import path. Use src/lib/grpc/service.ts. */
export * from './grpc/service.ts';
