/** @deprecated A released import path. Use src/cli/local-cluster/components/change-masters.ts. */
export * from '../local-cluster/components/change-masters.ts';
