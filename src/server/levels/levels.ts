/** @deprecated A released import path. Use src/server/cluster-version/levels.ts. */
export * from '../cluster-version/levels.ts';
