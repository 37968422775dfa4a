/** @deprecated A released import path. Use src/cli/local-cluster/close-folders.ts. */
export * from '../local-cluster/close-folders.ts';
