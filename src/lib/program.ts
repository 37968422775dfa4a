/** @deprecated A released import path. Use src/lib/process/program.ts. */
export * from './process/program.ts';
