/** @deprecated A released import path. Use src/cli/install/token-life.ts. */
export * from '../install/token-life.ts';
