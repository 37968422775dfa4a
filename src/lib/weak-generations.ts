/** @deprecated A released import path. Use src/lib/cache/weak-generational-cache.ts. */

export * from './cache/weak-generational-cache.ts';
export { WeakGenerationalCache as WeakGenerations } from './cache/weak-generational-cache.ts';
