/** @deprecated A released import path. Use src/lib/async/loop-load.ts. */
export * from './async/loop-load.ts';
