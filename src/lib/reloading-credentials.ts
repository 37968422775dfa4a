/** @deprecated A released import path. Use src/lib/tls/reloading-credentials.ts. */
export * from './tls/reloading-credentials.ts';
