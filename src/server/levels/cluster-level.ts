/** @deprecated A released import path. Use src/server/cluster-version/cluster-level.ts. */
export * from '../cluster-version/cluster-level.ts';
