/** @deprecated A released import path. Use src/cli/install/wait.ts. */
export * from '../install/wait.ts';
