/** @deprecated A released import path. Use src/cli/local-cluster/make-cluster.ts. */
export * from '../local-cluster/make-cluster.ts';
