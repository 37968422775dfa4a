/** @deprecated A released import path. Use src/cli/install/remove-machine.ts. */
export * from '../install/remove-machine.ts';
