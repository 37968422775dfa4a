/** @deprecated A released import path. Use src/cli/install/supervisor.ts. */
export * from '../install/supervisor.ts';
