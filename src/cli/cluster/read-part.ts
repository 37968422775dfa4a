/** @deprecated A released import path. Use src/cli/local-cluster/read-part.ts. */
export * from '../local-cluster/read-part.ts';
