/** @deprecated A released import path. Use src/cli/install/undo.ts. */
export * from '../install/undo.ts';
