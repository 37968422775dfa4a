/** @deprecated A released import path. Use src/lib/process/dependent-process.ts. */
export * from './process/dependent-process.ts';
