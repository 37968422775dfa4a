/** @deprecated A released import path. Use src/cli/local-cluster/components/stop-member.ts. */
export * from '../local-cluster/components/stop-member.ts';
