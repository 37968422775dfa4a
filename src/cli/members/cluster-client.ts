/** @deprecated A released import path. Use src/cli/local-cluster/components/cluster-client.ts. */
export * from '../local-cluster/components/cluster-client.ts';
