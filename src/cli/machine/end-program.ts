/** @deprecated A released import path. Use src/cli/install/end-program.ts. */
export * from '../install/end-program.ts';
