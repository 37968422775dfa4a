/** @deprecated A released import path. Use src/lib/runtime-tuning/thread-priority.ts. */
export * from './runtime-tuning/thread-priority.ts';
