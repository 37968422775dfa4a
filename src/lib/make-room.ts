/** @deprecated A released import path. Use src/lib/cache/evict-oldest.ts. */

export * from './cache/evict-oldest.ts';
export { evictOldest as makeRoom } from './cache/evict-oldest.ts';
