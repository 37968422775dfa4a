/** @deprecated A released import path. Use src/lib/net/host-reachable.ts. */
export * from './net/host-reachable.ts';
