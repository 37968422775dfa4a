/** @deprecated A released import path. Use src/cli/install/services.ts. */
export * from '../install/services.ts';
