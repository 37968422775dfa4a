/** @deprecated A released import path. Use src/lib/tls/reloading-certificates.ts. */
export * from './tls/reloading-certificates.ts';
