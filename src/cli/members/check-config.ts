/** @deprecated A released import path. Use src/cli/local-cluster/components/check-config.ts. */
export * from '../local-cluster/components/check-config.ts';
