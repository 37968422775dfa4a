/** @deprecated A released import path. Use src/cli/install/machine-paths.ts. */
export * from '../install/machine-paths.ts';
