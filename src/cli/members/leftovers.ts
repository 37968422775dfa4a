/** @deprecated A released import path. Use src/cli/host/leftovers.ts. */
export * from '../host/leftovers.ts';
