/** @deprecated A released import path. Use src/cli/local-cluster/lock.ts. */
export * from '../local-cluster/lock.ts';
