/** @deprecated A released import path. Use src/cli/install/identity.ts. */
export * from '../install/identity.ts';
