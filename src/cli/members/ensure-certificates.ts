/** @deprecated A released import path. Use src/cli/local-cluster/components/ensure-certificates.ts. */
export * from '../local-cluster/components/ensure-certificates.ts';
