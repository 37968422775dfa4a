/** @deprecated A released import path. Use src/cli/install/commands.ts. */
export * from '../install/commands.ts';
