/** @deprecated A released import path. Use src/server/cluster-version/raise-level.ts. */
export * from '../cluster-version/raise-level.ts';
