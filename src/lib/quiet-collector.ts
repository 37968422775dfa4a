/** @deprecated A released import path. Use src/lib/runtime-tuning/idle-gc.ts. */
export * from './runtime-tuning/idle-gc.ts';
