/** @deprecated A released import path. Use src/cli/host/predecessor.ts. */
export * from '../host/predecessor.ts';
