/** @deprecated A released import path. Use src/cli/local-cluster/components/master-status.ts. */
export * from '../local-cluster/components/master-status.ts';
