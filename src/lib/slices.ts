/** @deprecated A released import path. Use src/lib/async/time-slices.ts. */
export * from './async/time-slices.ts';
