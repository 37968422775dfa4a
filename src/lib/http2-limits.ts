/** @deprecated A released import path. Use src/lib/http/http2-limits.ts. */
export * from './http/http2-limits.ts';
