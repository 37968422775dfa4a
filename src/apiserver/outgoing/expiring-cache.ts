/** @deprecated A released import path. Use src/lib/cache/expiring-cache.ts. */
export * from '../../lib/cache/expiring-cache.ts';
