/** @deprecated A released import path. Use src/lib/cluster-protocol/lifeline.ts. */
export * from './cluster-protocol/lifeline.ts';
