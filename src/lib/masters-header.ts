/** @deprecated A released import path. Use src/lib/cluster-protocol/masters-header.ts. */
export * from './cluster-protocol/masters-header.ts';
