/** @deprecated A released import path. Use src/cli/install/catch-up.ts. */
export * from '../install/catch-up.ts';
