/** @deprecated A released import path. Use src/cli/host/late-parts.ts. */
export * from '../host/late-parts.ts';
