/** @deprecated A released import path. Use src/cli/local-cluster/cluster-file.ts. */
export * from '../local-cluster/cluster-file.ts';
