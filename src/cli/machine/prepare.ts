/** @deprecated A released import path. Use src/cli/install/prepare.ts. */
export * from '../install/prepare.ts';
