/** @deprecated A released import path. Use src/lib/runtime-tuning/malloc-trim.ts. */
export * from './runtime-tuning/malloc-trim.ts';
