/** @deprecated A released import path. Use src/cli/local-cluster/components/resolve-members.ts. */
export * from '../local-cluster/components/resolve-members.ts';
