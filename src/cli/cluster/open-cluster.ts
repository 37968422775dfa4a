/** @deprecated A released import path. Use src/cli/local-cluster/open-cluster.ts. */
export * from '../local-cluster/open-cluster.ts';
