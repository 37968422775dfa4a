/** @deprecated A released import path. Use src/cli/install/render-machine.ts. */
export * from '../install/render-machine.ts';
