/** @deprecated A released import path. Use src/cli/install/set-up-worker.ts. */
export * from '../install/set-up-worker.ts';
