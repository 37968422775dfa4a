/** @deprecated A released import path. Use src/cli/install/facts.ts. */
export * from '../install/facts.ts';
