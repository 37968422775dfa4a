/** @deprecated A released import path. Use src/cli/local-cluster/set-aside.ts. */
export * from '../local-cluster/set-aside.ts';
