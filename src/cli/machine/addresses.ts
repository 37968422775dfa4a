/** @deprecated A released import path. Use src/cli/install/addresses.ts. */
export * from '../install/addresses.ts';
