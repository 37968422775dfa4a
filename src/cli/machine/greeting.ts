/** @deprecated A released import path. Use src/cli/install/greeting.ts. */
export * from '../install/greeting.ts';
