/** @deprecated A released import path. Use src/lib/cache/generational-cache.ts. */

export * from './cache/generational-cache.ts';
export { GenerationalCache as Generations } from './cache/generational-cache.ts';
