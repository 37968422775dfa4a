/** @deprecated A released import path. Use src/cli/local-cluster/grow.ts. */
export * from '../local-cluster/grow.ts';
