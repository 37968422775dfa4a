/** @deprecated A released import path. Use src/lib/grpc/reflection.ts. */
export * from './grpc/reflection.ts';
