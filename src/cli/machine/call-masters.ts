/** @deprecated A released import path. Use src/cli/install/call-masters.ts. */
export * from '../install/call-masters.ts';
