/** @deprecated A released import path. Use src/cli/local-cluster/topology.ts. */
export * from '../local-cluster/topology.ts';
